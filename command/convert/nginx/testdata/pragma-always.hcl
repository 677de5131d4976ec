# Converted by rondel convert from pragma-always.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# pragma-always.conf:3: location /
route "site" {
  files { root = "/srv/site" }
}

# pragma-always.conf:3: location /
# pragma-always.conf:4: if ($uri ~ ^/login\.html$)
route "login-html" {
  path  = "/login.html"
  exact = true
  files { root = "/srv/site" }
  headers { response = { Pragma = "no-cache" } }
}
