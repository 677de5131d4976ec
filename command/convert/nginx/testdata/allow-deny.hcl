# Converted by rondel convert from allow-deny.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# allow-deny.conf:1: server
route "site" {
  files { root = "/srv/site" }
}

# allow-deny.conf:3: location /admin/
route "admin" {
  path  = "/admin/"
  allow = ["10.0.0.0/8"]
  deny  = ["10.0.0.13"]
  files { root = "/srv/site" }
}
