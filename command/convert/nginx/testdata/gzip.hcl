# Converted by rondel convert from gzip.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# gzip.conf:3: gzip on
#   Rondel compresses text, JSON, XML, scripts and fonts on all routes, whatever gzip_types says: to keep a response uncompressed, send it with "Cache-Control: no-transform"

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  compress             = ["gzip"]
  limits { request_body = "1MiB" }
}

# gzip.conf:1: server
route "site" {
  files { root = "/srv/site" }
}
