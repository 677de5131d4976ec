# Converted by rondel convert from upstream-weights.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app.1" {
  name    = "app"
  address = "10.0.0.1"
  port    = 3000
  weight  = 3
}

service "app.2" {
  name    = "app"
  address = "10.0.0.2"
  port    = 3000
  weight  = 1
}

service "app.3" {
  name    = "app"
  address = "10.0.0.3"
  port    = 3000
  weight  = 1
  backup  = true
}

# upstream-weights.conf:7: location /
route "app" {
  balance = "weighted_round_robin"
  buffer  = "1MiB"
  headers { request = { "*_*" = "", Forwarded = "" } }
}
