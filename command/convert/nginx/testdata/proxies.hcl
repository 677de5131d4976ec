# Converted by rondel convert from proxies.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# A limit of 1TiB for bodies means none: a route cannot turn off the limit that it would otherwise have.
# proxies.conf:15: gzip on
#   Rondel compresses text, JSON, XML, scripts and fonts on all routes, whatever gzip_types says: to keep a response uncompressed, send it with "Cache-Control: no-transform"

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  compress             = ["gzip"]
  limits {
    request_body = "20MiB"
    buffer       = "20GiB"
  }
  headers {
    request  = { "*_*" = "", Forwarded = "" }
    response = { Server = "", "X-Accel-*" = "", X-Frame-Options = "DENY" }
  }
}

service "legacy" {
  address = "legacy"
  port    = 8080
}

service "workers.1" {
  name = "workers"
  port = 7001
}

service "workers.2" {
  name = "workers"
  port = 7002
}

service "search.1" {
  name    = "search"
  address = "search1"
  port    = 9200
  weight  = 3
}

service "search.2" {
  name    = "search"
  address = "search2"
  port    = 9200
  weight  = 1
}

service "search.3" {
  name    = "search"
  address = "10.0.0.9"
  port    = 9200
  weight  = 1
  backup  = true
}

# proxies.conf:22: rewrite ^/rules\.html$ /pages/rules permanent
route "rules-html-redirect" {
  path  = "/rules.html"
  exact = true
  respond {
    status   = 301
    location = "/pages/rules?{query}"
  }
  limits { request_body = "1TiB" }
}

# proxies.conf:24: location /
route "workers" {
  balance    = "hash"
  hash_on    = "client_ip"
  error_page = "/srv/board/errors/50x.html"
  buffer     = "20MiB"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
}

# proxies.conf:26: location ~ ^/theme/(.*)
route "theme" {
  path       = "/theme/"
  service    = "workers"
  balance    = "hash"
  hash_on    = "client_ip"
  error_page = "/srv/board/errors/50x.html"
  buffer     = "20MiB"
  files {
    root           = "/srv/board"
    try            = ["/built/{rest}", "/shipped/{rest}"]
    accel_redirect = { "/files/" = "/srv/board/uploads" }
  }
}

# proxies.conf:30: location /search/
# proxies.conf:31: if ($request_method = OPTIONS)
route "search-options" {
  path = "/search/"
  when { method = ["OPTIONS"] }
  respond { status = 204 }
  headers {
    inherit  = false
    response = { Access-Control-Allow-Origin = "*" }
  }
}

# proxies.conf:30: location /search/
route "search" {
  path         = "/search/"
  balance      = "weighted_round_robin"
  clean_path   = true
  strip_prefix = true
  error_page   = "/srv/board/errors/50x.html"
  buffer       = "20MiB"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  timeouts { response = "5m" }
}

# proxies.conf:30: location /search/
route "add-slash" {
  path  = "/search"
  exact = true
  respond {
    status   = 301
    location = "{path}/"
  }
}

# proxies.conf:38: location /v1
route "v1-legacy" {
  pattern    = "^/v1"
  service    = "legacy"
  error_page = "/srv/board/errors/50x.html"
  buffer     = "20MiB"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { locations = { "http://legacy:8080/" = "/" } }
}

# proxies.conf:38: location /v1
route "v1" {
  path       = "/v1/"
  service    = "legacy"
  rewrite    = "/api/{rest}"
  error_page = "/srv/board/errors/50x.html"
  buffer     = "20MiB"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { locations = { "http://legacy:8080/" = "/" } }
}

# proxies.conf:42: location /files/
route "files" {
  path = "/files/"
  respond { status = 404 }
}

# proxies.conf:46: location = /up
route "up" {
  path  = "/up"
  exact = true
  respond {
    status = 200
    body   = "up\n"
  }
}

# proxies.conf:48: location = /50x.html
route "50x-html" {
  path  = "/50x.html"
  exact = true
  files { root = "/srv/board/errors" }
}
