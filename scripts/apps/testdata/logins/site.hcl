service "shop" {
  socket   = "SOCKET"
  protocol = "PROTOCOL"
}

service "blog" {
  address = "127.0.0.1"
  port    = "BLOG_PORT"
}

route "shop" {
  files { root = "DATA/public" }
}

route "admin" {
  path    = "/admin"
  service = "shop"
  files { root = "DATA/public" }
  basic_auth { file = "DATA/htpasswd" }
}

route "reports" {
  pattern = "^/reports/"
  service = "shop"
  files { root = "DATA/public" }
  basic_auth { file = "DATA/htpasswd" }
}

# Three exceptions, none of which leads to the shop.

route "report-styles" {
  pattern = "^/reports/.*[.]css$"
  order   = -1
  files { root = "DATA/public" }
}

route "moved" {
  path = "/admin/old"
  respond {
    status   = 301
    location = "/cart"
  }
}

route "help" {
  path    = "/admin/help"
  service = "blog"
}

# Routes that change the path.

route "german" {
  path    = "/de"
  service = "shop"
  rewrite = "/{rest}"
  files { root = "DATA/public" }
}

route "first-version" {
  path         = "/v1"
  service      = "shop"
  strip_prefix = true
  files { root = "DATA/public" }
}

route "blog" {
  path    = "/blog"
  rewrite = "/{rest}"
}

route "mounted" {
  path    = "/mounted/cart"
  service = "shop"
  files { root = "DATA/public" }
  headers { request = { SCRIPT_NAME = "/mounted" } }
}
