# Converted by rondel convert from limit-except.conf.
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

# limit-except.conf:2: location /
route "site-method" {
  service = "app"
  allow   = ["10.0.0.0/8"]
  buffer  = "1MiB"
  when { raw = { method = ["!GET", "!HEAD"] } }
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}

# limit-except.conf:2: location /
route "app" {
  buffer = "1MiB"
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}
