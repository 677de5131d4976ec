# Converted by rondel convert from real-ip.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http             = ":80"
  ipv4_only        = ["http"]
  strict_requests  = true
  nginx_statuses   = true
  trusted_proxies  = ["10.0.0.0/8"]
  client_ip_header = "X-Forwarded-For"
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# real-ip.conf:5: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
