# Converted by rondel convert from expires.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# expires.conf:1: server
route "site" {
  files { root = "/srv/site" }
}

# expires.conf:3: location /assets/
route "assets" {
  path = "/assets/"
  files {
    root    = "/srv/site"
    max_age = "30d"
  }
}

# expires.conf:4: location /news/
route "news" {
  path = "/news/"
  files { root = "/srv/site" }
  headers { response = { Cache-Control = "no-cache" } }
}
