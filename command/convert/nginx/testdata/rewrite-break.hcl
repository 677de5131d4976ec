# Converted by rondel convert from rewrite-break.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# rewrite-break.conf:1: server
route "site" {
  files { root = "/usr/share/nginx/html" }
}

# rewrite-break.conf:2: location /api/
route "api" {
  path    = "/api/"
  service = "app"
  rewrite = "/v2/{rest}"
  buffer  = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}

# rewrite-break.conf:2: location /api/
route "add-slash" {
  path  = "/api"
  exact = true
  respond {
    status   = 301
    location = "{path}/"
  }
}
