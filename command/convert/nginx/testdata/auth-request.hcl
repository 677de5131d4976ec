# Converted by rondel convert from auth-request.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# auth-request.conf:3: auth_request /check
#   after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# auth-request.conf:2: location /
route "app" {
  buffer = "1MiB"
  forward_auth { url = "http://127.0.0.1:4180/verify" }
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}

# auth-request.conf:6: location = /check
route "check" {
  path  = "/check"
  exact = true
  respond { status = 404 }
}
