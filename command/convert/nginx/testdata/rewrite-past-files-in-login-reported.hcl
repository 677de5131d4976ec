# Converted by rondel convert from rewrite-past-files-in-login-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# A route that you add keeps the access rules of the others only if it has pattern or when, and order = 2 or more. To make it match before them, give it a longer path.
# rewrite-past-files-in-login-reported.conf:2: auth_basic Staff
#   after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers {
    request  = { "*_*" = "", Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "" }
  }
}

service "app" { port = 3000 }

# rewrite-past-files-in-login-reported.conf:1: server
# rewrite-past-files-in-login-reported.conf:4: rewrite ^/v\d+/(.*)$ /$1 last
#   requests are denied: only those whose new path may get the location of line 6, where nginx may reject it: give these requests a route of their own
route "to-reports" {
  pattern = "^/v\\d+/(reports/.*)$"
  respond { status = 403 }
}

# rewrite-past-files-in-login-reported.conf:5: location /
route "site" {
  pattern = "^/v\\d+/(.*)$"
  order   = 1
  service = "app"
  rewrite = "/{1}"
  buffer  = "1MiB"
  basic_auth {
    file  = "/srv/site/users"
    realm = "Staff"
  }
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}

# rewrite-past-files-in-login-reported.conf:5: location /
#   keep pattern and order: without them, routes with a pattern or a condition would have these rules too
route "app" {
  pattern = "^/"
  order   = 2
  buffer  = "1MiB"
  basic_auth {
    file  = "/srv/site/users"
    realm = "Staff"
  }
  headers { locations = { "http://127.0.0.1:3000/" = "/" } }
}

# rewrite-past-files-in-login-reported.conf:6: location /reports/
route "reports" {
  path = "/reports/"
  basic_auth {
    file  = "/srv/site/users"
    realm = "Staff"
  }
  files { root = "/srv/site/public" }
}
