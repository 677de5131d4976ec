# Converted by rondel convert from body-size.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits {
    request_body = "100MiB"
    buffer       = "100GiB"
  }
  headers {
    request  = { "*_*" = "", Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "" }
  }
}

service "app" { port = 3000 }

# body-size.conf:3: location /
route "app" {
  buffer = "2MiB"
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
  limits { request_body = "2MiB" }
}

# body-size.conf:4: location /upload
route "upload" {
  pattern = "^/upload"
  service = "app"
  buffer  = "100MiB"
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}
