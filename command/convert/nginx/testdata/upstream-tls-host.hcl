# Converted by rondel convert from upstream-tls-host.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  instance_tls "app" {
    server_name = "shop.example.com"
    skip_verify = true
  }
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" {
  address  = "10.0.0.5"
  port     = 443
  protocol = "https"
}

# upstream-tls-host.conf:3: location /
# upstream-tls-host.conf:6: proxy_ssl_name $host
#   the application is always asked for the name shop.example.com, whatever host a request has
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "", Host = "10.0.0.5" }
    locations = { "https://10.0.0.5/" = "/" }
  }
}
