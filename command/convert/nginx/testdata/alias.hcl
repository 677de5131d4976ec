# Converted by rondel convert from alias.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# alias.conf:1: server
route "site" {
  files { root = "/usr/share/nginx/html" }
}

# alias.conf:2: location /images/
route "images" {
  path         = "/images/"
  strip_prefix = true
  files { root = "/srv/pictures" }
}

# alias.conf:3: location = /favicon.ico
route "favicon-ico" {
  path  = "/favicon.ico"
  exact = true
  files {
    root = "/srv/icons"
    try  = ["/site.ico"]
  }
}
