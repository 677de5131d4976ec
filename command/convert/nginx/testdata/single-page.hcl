# Converted by rondel convert from single-page.conf.

proxy { http = ":8080" }

route "site" {
  files {
    root = "/srv/notes/dist"
    try  = ["{path}", "{path}/", "/index.html"]
  }
  headers { response = { X-Content-Type-Options = "nosniff" } }
}

route "index-html" {
  path  = "/index.html"
  exact = true
  files { root = "/srv/notes/dist" }
  headers { response = { Cache-Control = "no-cache", X-Content-Type-Options = "nosniff" } }
}

route "icons" {
  path         = "/icons/"
  strip_prefix = true
  files {
    root    = "/srv/icons"
    max_age = "30d"
  }
  headers { response = { X-Content-Type-Options = "nosniff" } }
}

route "assets" {
  path    = ["/", "/icons/"]
  pattern = "(?i)\\.(js|css|svg|woff2)$"
  files { root = "/srv/notes/dist" }
  headers { response = { Cache-Control = "max-age=31536000, immutable" } }
}
