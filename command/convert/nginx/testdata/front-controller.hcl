# Converted by rondel convert from front-controller.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI.

proxy {
  http                 = ":8080"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers { response = { "X-Accel-*" = "" } }
}

service "php" {
  address  = "php"
  port     = 9000
  protocol = "fastcgi"
}

# front-controller.conf:4: location /
route "php" {
  files {
    root = "/srv/app/public"
    try  = ["{path}"]
  }
  fastcgi { params = { SERVER_NAME = "" } }
  headers { request = { Forwarded = "" } }
}

# front-controller.conf:5: location /bundles
route "bundles" {
  pattern = "^/bundles"
  order   = 1
  files {
    root = "/srv/app/public"
    try  = ["{path}"]
  }
}

# front-controller.conf:6: location ~ ^/index\.php(/|$)
route "index-php" {
  path = "/index.php/"
  respond { status = 404 }
}

# front-controller.conf:14: location ~ \.php$
route "scripts" {
  pattern = "\\.php$"
  respond { status = 404 }
}
