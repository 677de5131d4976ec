# Converted by rondel convert from set-args-reported.conf.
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

# set-args-reported.conf:1: server
route "site" {
  files { root = "/usr/share/nginx/html" }
}

# set-args-reported.conf:2: location /search
# set-args-reported.conf:3: set $args $args&lang=en
#   the new query differs if a client sends its own parameter "lang", which Rondel drops: remove the parameter from this line if nothing reads it, or else check that the site's links and forms make no such requests
route "search" {
  pattern = "^/search"
  service = "app"
  rewrite = "{path}?lang=en"
  buffer  = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
