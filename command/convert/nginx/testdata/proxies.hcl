# Converted by rondel convert from proxies.conf.

proxy {
  http     = ":80"
  compress = ["gzip"]
  limits { request_body = "20MiB" }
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

route "rules-html-redirect" {
  path  = "/rules.html"
  exact = true
  respond {
    status   = 301
    location = "/pages/rules?{query}"
  }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "workers" {
  balance    = "hash"
  hash_on    = "client_ip"
  error_page = "/srv/board/errors/50x.html"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "theme" {
  path       = "/theme/"
  service    = "workers"
  balance    = "hash"
  hash_on    = "client_ip"
  error_page = "/srv/board/errors/50x.html"
  files {
    root           = "/srv/board"
    try            = ["/built/{rest}", "/shipped/{rest}"]
    accel_redirect = { "/files/" = "/srv/board/uploads" }
  }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "search-options" {
  path = "/search/"
  when { method = ["OPTIONS"] }
  respond { status = 204 }
  headers { response = { Access-Control-Allow-Origin = "*" } }
}

route "search" {
  path         = "/search/"
  balance      = "weighted_round_robin"
  strip_prefix = true
  error_page   = "/srv/board/errors/50x.html"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { response = { X-Frame-Options = "DENY" } }
  timeouts { response = "5m" }
}

route "add-slash" {
  path  = "/search"
  exact = true
  respond {
    status   = 301
    location = "{path}/"
  }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "v1" {
  pattern    = "^/v1"
  service    = "legacy"
  error_page = "/srv/board/errors/50x.html"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "v1-2" {
  path       = "/v1/"
  service    = "legacy"
  rewrite    = "/api/{rest}"
  error_page = "/srv/board/errors/50x.html"
  files { accel_redirect = { "/files/" = "/srv/board/uploads" } }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "files" {
  path = "/files/"
  respond { status = 404 }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "up" {
  path  = "/up"
  exact = true
  respond {
    status = 200
    body   = "up\n"
  }
  headers { response = { X-Frame-Options = "DENY" } }
}

route "50x-html" {
  path  = "/50x.html"
  exact = true
  files { root = "/srv/board/errors" }
  headers { response = { X-Frame-Options = "DENY" } }
}
