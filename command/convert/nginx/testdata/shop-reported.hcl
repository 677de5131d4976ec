# Converted by rondel convert from shop-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# A limit of 1TiB for bodies means none: a route cannot turn off the limit that it would otherwise have.
# shop-reported.conf:8: listen 443 ssl
#   there is no HTTPS without a certificate, so its options in proxy are comments: convert as a user who can read the certificate, or name it there by hand
# shop-reported.conf:10: ssl_certificate /nonexistent/shop.pem
#   HTTPS lacks this certificate until you add it to proxy: open /nonexistent/shop.pem: no such file or directory

proxy {
  http = ":80"
  # https = ":443"
  # http3 = false
  # cert_file = "/nonexistent/shop.pem"
  # key_file = "/nonexistent/shop.key"
  ipv4_only       = ["http", "https"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers {
    request  = { "*_*" = "", Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "" }
  }
}

service "app" { socket = "/run/shop.sock" }

# shop-reported.conf:5: return 301 https://$host$request_uri
route "redirect-http" {
  path = ["/", "/reports/", "/partners/"]
  when { scheme = "http" }
  respond {
    status   = 301
    location = "https://{host}{target}"
  }
  limits { request_body = "1TiB" }
}

# shop-reported.conf:5: return 301 https://$host$request_uri
route "redirect-http-login" {
  path  = ["/login", "/reports"]
  exact = true
  when { scheme = "http" }
  respond {
    status   = 301
    location = "https://{host}{target}"
  }
  limits { request_body = "1TiB" }
}

# shop-reported.conf:13: location /
# shop-reported.conf:17: proxy_cache pages
#   Rondel has no response cache, so every request reaches the application
route "app" {
  buffer = "1MiB"
  headers { request = { X-Request-Id = "{request_id}" } }
}

# shop-reported.conf:19: location = /login
# shop-reported.conf:20: limit_req zone=login burst=5 nodelay
#   requests above the limit get 429 instead of 503, and each route counts for itself: check that no client or monitor relies on 503
route "login" {
  path    = "/login"
  exact   = true
  service = "app"
  buffer  = "1MiB"
  rate_limit {
    requests = 10
    per      = "1m"
    burst    = 6
  }
}

# shop-reported.conf:24: location /reports/
# shop-reported.conf:24: uwsgi_pass unix:/run/reports.sock
#   requests get 501: Rondel does not speak uwsgi: let the application speak HTTP, as with uWSGI's http-socket
route "reports" {
  path = "/reports/"
  respond { status = 501 }
}

# shop-reported.conf:24: location /reports/
route "add-slash" {
  path  = "/reports"
  exact = true
  respond {
    status   = 301
    location = "{path}/"
  }
}

# shop-reported.conf:25: location /partners/
# shop-reported.conf:26: auth_ldap Partners
#   requests are denied: the directive is unknown, and may reject requests
route "partners" {
  path = "/partners/"
  respond { status = 403 }
}
