# Converted by rondel convert from rewrite-redirect.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
}

# rewrite-redirect.conf:1: server
route "site" {
  files { root = "/srv/site" }
  limits { request_body = "1MiB" }
}

# rewrite-redirect.conf:3: rewrite ^/about\.html$ /about/ permanent
route "about-html-redirect" {
  path  = "/about.html"
  exact = true
  respond {
    status   = 301
    location = "/about/?{query}"
  }
}

# rewrite-redirect.conf:4: rewrite ^/posts/(\d+)$ /articles/$1 redirect
route "redirect" {
  pattern = "^/posts/(\\d+)$"
  respond {
    status   = 302
    location = "/articles/{1}"
  }
}
