# Converted by rondel convert from client-timeouts.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# client-timeouts.conf:5: send_timeout 30s
#   timeouts.body holds for all routes, so it has the longest time that nginx has for any of them

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  timeouts {
    body   = "2m"
    header = "5s"
    idle   = "20s"
  }
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# client-timeouts.conf:6: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
