# Converted by rondel convert from versions-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI.
# A route that you add keeps the access rules of the others only if it has pattern or when, and order = 1 or more. To make it match before them, give it a longer path.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
  headers {
    request  = { Forwarded = "" }
    response = { "X-Accel-*" = "" }
  }
}

service "php" {
  port     = 9000
  protocol = "fastcgi"
}

# versions-reported.conf:6: server
route "php" {
  files {
    root  = "/srv/shop"
    index = ["index.php", "index.html"]
  }
  fastcgi {
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:11: location = /
route "home" {
  path    = "/"
  exact   = true
  service = "php"
  files {
    root  = "/srv/shop"
    try   = ["{path}/"]
    index = ["index.php", "index.html"]
  }
  fastcgi {
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:12: location /media/
route "media-v" {
  path = "/media/"
  when { raw = { "query:v" = "" } }
  files {
    root = "/srv/shop"
    try  = ["{path}"]
  }
  headers { response = { Cache-Control = "max-age=60" } }
}

# versions-reported.conf:12: location /media/
route "media" {
  path = "/media/"
  files {
    root = "/srv/shop"
    try  = ["{path}"]
  }
  headers { response = { Cache-Control = "max-age=86400" } }
}

# versions-reported.conf:14: location ~ ^/skin/release
# versions-reported.conf:14: rewrite ^/skin/(release\d+/)?(.*)$ /skin/$2 last
#   the new path never gets the location of line 14 or its headers: give these requests a route of their own
route "skin-release" {
  path    = "/skin/"
  pattern = "^/skin/(release\\d+/)(.*)$"
  service = "php"
  files {
    root = "/srv/shop"
    try  = ["/skin/{2}", "/build.php"]
  }
  fastcgi {
    scripts = ["/build.php"]
    params  = { SERVER_NAME = "" }
  }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:13: location /skin/
route "skin" {
  path    = "/skin/"
  service = "php"
  files {
    root = "/srv/shop"
    try  = ["{path}"]
  }
  fastcgi {
    scripts = ["/build.php"]
    params  = { SERVER_NAME = "" }
  }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:14: location ~ ^/skin/release
# versions-reported.conf:14: rewrite ^/skin/(release\d+/)?(.*)$ /skin/$2 last
#   requests get 501: a route has one pattern, and for some paths that cannot have the group $2 too: write a pattern with both by hand
route "skin-release-unconverted" {
  path    = "/skin/"
  pattern = "^/skin/release"
  order   = 1
  respond { status = 501 }
}

# versions-reported.conf:17: location ~ ^/(index|build)\.php$
route "index-php" {
  path    = "/index.php"
  exact   = true
  service = "php"
  files { root = "/srv/shop" }
  fastcgi { params = { SERVER_NAME = "" } }
  headers { response = { X-Powered-By = "" } }
}

# versions-reported.conf:17: location ~ ^/(index|build)\.php$
route "build-php" {
  path    = "/build.php"
  exact   = true
  service = "php"
  files { root = "/srv/shop" }
  fastcgi {
    scripts = ["/build.php"]
    params  = { SERVER_NAME = "" }
  }
  headers { response = { X-Powered-By = "" } }
}
