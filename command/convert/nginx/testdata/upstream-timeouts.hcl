# Converted by rondel convert from upstream-timeouts.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# upstream-timeouts.conf:4: proxy_connect_timeout 5s
#   Rondel waits 1s for a connection, and then tries another instance: set timeouts.connect in the route if it needs longer

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# upstream-timeouts.conf:2: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
  timeouts {
    response = "5m"
    send     = "90s"
  }
}
