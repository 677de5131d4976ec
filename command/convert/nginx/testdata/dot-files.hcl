# Converted by rondel convert from dot-files.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# A route that you add keeps the access rules of the others only if it has pattern or when, and order = 1 or more. To make it match before them, give it a longer path.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# dot-files.conf:1: server
route "well-known" {
  pattern = "/[.]well-known"
  files { root = "/srv/site" }
}

# dot-files.conf:1: server
route "site" {
  files { root = "/srv/site" }
}

# dot-files.conf:3: location ~ /\.(?!well-known)
route "dot-files" {
  pattern = "/[.]"
  order   = 1
  respond { status = 403 }
}
