# Converted by rondel convert from several-servers.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# A limit of 1TiB for bodies means none: a route cannot turn off the limit that it would otherwise have.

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

# several-servers.conf:2: return 301 http://example.com$request_uri
route "example-redirect" {
  host = "www.example.com"
  respond {
    status   = 301
    location = "http://example.com{target}"
  }
  limits { request_body = "1TiB" }
}

# several-servers.conf:3: server
route "example" {
  host = "example.com"
  files { root = "/srv/site" }
}

# several-servers.conf:4: location /
route "app" {
  host   = "*.example.org"
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}

# several-servers.conf:1: server
route "denied" {
  respond { status = 404 }
}
