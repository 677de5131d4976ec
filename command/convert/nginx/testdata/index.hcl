# Converted by rondel convert from index.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# index.conf:1: server
route "site" {
  files {
    root  = "/srv/site"
    index = ["start.html", "index.htm"]
  }
}
