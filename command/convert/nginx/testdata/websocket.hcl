# Converted by rondel convert from websocket.conf.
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

# websocket.conf:1: server
route "site" {
  files { root = "/usr/share/nginx/html" }
}

# websocket.conf:2: location /socket/
route "socket" {
  path    = "/socket/"
  service = "app"
  buffer  = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}

# websocket.conf:2: location /socket/
route "add-slash" {
  path  = "/socket"
  exact = true
  respond {
    status   = 301
    location = "{path}/"
  }
}
