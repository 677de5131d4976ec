# Converted by rondel convert from single-page.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":8080"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers { response = { X-Content-Type-Options = "nosniff" } }
}

# single-page.conf:6: location /
route "site" {
  files {
    root = "/srv/notes/dist"
    try  = ["{path}", "{path}/", "/index.html"]
  }
}

# single-page.conf:7: location = /index.html
route "index-html" {
  path  = "/index.html"
  exact = true
  files { root = "/srv/notes/dist" }
  headers { response = { Cache-Control = "no-cache", X-Content-Type-Options = "nosniff" } }
}

# single-page.conf:8: location /icons/
route "icons" {
  path         = "/icons/"
  strip_prefix = true
  files {
    root    = "/srv/icons"
    max_age = "30d"
  }
}

# single-page.conf:9: location ~* \.(js|css|svg|woff2)$
route "assets" {
  path    = ["/", "/icons/"]
  pattern = "(?i)\\.(js|css|svg|woff2)$"
  files { root = "/srv/notes/dist" }
  headers {
    inherit  = false
    response = { Cache-Control = "max-age=31536000, immutable" }
  }
}
