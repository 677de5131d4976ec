# Converted by rondel convert from geo.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# geo.conf:5: server
route "site" {
  files { root = "/srv/site" }
}

# geo.conf:7: location /staff/
# geo.conf:7: if ($outside)
route "staff-client" {
  path = "/staff/"
  when { raw = { client = "!10.0.0.0/8" } }
  respond { status = 403 }
}
