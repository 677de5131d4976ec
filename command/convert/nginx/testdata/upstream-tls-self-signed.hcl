# Converted by rondel convert from upstream-tls-self-signed.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  instance_tls "app" { skip_verify = true }
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" {
  address  = "10.0.0.5"
  port     = 8443
  protocol = "https"
}

# upstream-tls-self-signed.conf:2: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "", Host = "10.0.0.5:8443" }
    locations = { "https://10.0.0.5:8443/" = "/" }
  }
}
