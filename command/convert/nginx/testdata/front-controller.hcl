# Converted by rondel convert from front-controller.conf.

proxy {
  http = ":8080"
  limits { request_body = "1MiB" }
}

service "php" {
  address  = "php"
  port     = 9000
  protocol = "fastcgi"
}

route "php" {
  files {
    root = "/srv/app/public"
    try  = ["{path}"]
  }
}

route "bundles" {
  pattern = "^/bundles"
  order   = 1
  files {
    root = "/srv/app/public"
    try  = ["{path}"]
  }
}

route "index-php" {
  path = "/index.php/"
  respond { status = 404 }
}

route "scripts" {
  pattern = "\\.php$"
  respond { status = 404 }
}
