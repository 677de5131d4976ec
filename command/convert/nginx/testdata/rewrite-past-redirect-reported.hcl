# Converted by rondel convert from rewrite-past-redirect-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers {
    request  = { "*_*" = "", Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "" }
  }
}

service "app" { port = 3000 }

# rewrite-past-redirect-reported.conf:1: server
# rewrite-past-redirect-reported.conf:2: rewrite ^/v\d+/(.*)$ /$1 last
#   requests are denied: only those whose new path may get the location of line 4, where nginx may reject it: give these requests a route of their own
route "to-admin" {
  pattern = "^/v\\d+/(admin/.*)$"
  respond { status = 403 }
}

# rewrite-past-redirect-reported.conf:3: location /
route "site" {
  pattern = "^/v\\d+/(.*)$"
  order   = 1
  service = "app"
  rewrite = "/{1}"
  buffer  = "1MiB"
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}

# rewrite-past-redirect-reported.conf:3: location /
route "app" {
  buffer = "1MiB"
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}

# rewrite-past-redirect-reported.conf:4: location /admin/
route "admin" {
  path = "/admin/"
  respond {
    status   = 302
    location = "/login"
  }
}
