# Converted by rondel convert from return.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
}

# return.conf:2: location = /health
route "health" {
  path  = "/health"
  exact = true
  respond {
    status = 200
    body   = "ok\n"
  }
}

# return.conf:3: location /old/
route "old" {
  path = "/old/"
  respond { status = 410 }
}

# return.conf:4: location /
route "redirect" {
  respond {
    status   = 301
    location = "https://example.com{target}"
  }
}
