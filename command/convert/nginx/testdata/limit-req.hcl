# Converted by rondel convert from limit-req.conf.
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

# limit-req.conf:2: server
route "site" {
  files { root = "/usr/share/nginx/html" }
}

# limit-req.conf:3: location /login
# limit-req.conf:4: limit_req zone=logins burst=10 nodelay
#   each route counts for itself
route "login" {
  pattern = "^/login"
  service = "app"
  buffer  = "1MiB"
  rate_limit {
    requests = 5
    burst    = 11
  }
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
