# Converted by rondel convert from versions-reported.conf.

proxy {
  http = ":80"
  limits { request_body = "1MiB" }
}

service "php" {
  port     = 9000
  protocol = "fastcgi"
}

route "php" {
  files { root = "/srv/shop" }
  fastcgi { catch_all = false }
  headers { response = { X-Powered-By = "" } }
}

route "home" {
  path    = "/"
  exact   = true
  service = "php"
  files {
    root = "/srv/shop"
    try  = ["{path}/"]
  }
  fastcgi { catch_all = false }
  headers { response = { X-Powered-By = "" } }
}

route "media" {
  path = "/media/"
  when { query = { v = "" } }
  files {
    root = "/srv/shop"
    try  = ["{path}"]
  }
  headers { response = { Cache-Control = "max-age=60" } }
}

route "media-2" {
  path = "/media/"
  files {
    root = "/srv/shop"
    try  = ["{path}"]
  }
  headers { response = { Cache-Control = "max-age=86400" } }
}

# versions-reported.conf:14: rewrite ^/skin/(release\d+/)?(.*)$ /skin/$2 last
#   the new path never gets the location of line 14
# versions-reported.conf:15: rewrite ^ /build.php last
#   the new path never gets the location of line 14
route "skin-release" {
  path    = "/skin/"
  pattern = "^/skin/(release\\d+/)(.*)$"
  service = "php"
  files {
    root = "/srv/shop"
    try  = ["/skin/{2}", "/skin/{2}/"]
  }
  fastcgi { scripts = ["/build.php"] }
  headers { response = { X-Powered-By = "" } }
}

route "skin" {
  path    = "/skin/"
  service = "php"
  files { root = "/srv/shop" }
  fastcgi { scripts = ["/build.php"] }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:14: rewrite ^/skin/(release\d+/)?(.*)$ /skin/$2 last
#   requests get 501: Rondel has no variables, and nothing like $2 here
route "skin-release-2" {
  path    = "/skin/"
  pattern = "^/skin/release"
  order   = 1
  respond { status = 501 }
}

route "index-php" {
  path    = "/index.php"
  exact   = true
  service = "php"
  files { root = "/srv/shop" }
  headers { response = { X-Powered-By = "" } }
}

route "build-php" {
  path    = "/build.php"
  exact   = true
  service = "php"
  files { root = "/srv/shop" }
  fastcgi { scripts = ["/build.php"] }
  headers { response = { X-Powered-By = "" } }
}
