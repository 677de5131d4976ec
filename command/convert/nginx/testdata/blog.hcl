# Converted by rondel convert from blog.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI.
# A route that you add keeps the access rules of the others only if it has pattern or when, and order = 4 or more. To make it match before them, give it a longer path.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "64MiB" }
  headers {
    request  = { Forwarded = "" }
    response = { "X-Accel-*" = "" }
  }
}

service "php" {
  socket   = "/run/php/blog.sock"
  protocol = "fastcgi"
}

# blog.conf:8: location = /favicon.ico
route "favicon-ico" {
  path  = "/favicon.ico"
  exact = true
  files { root = "/srv/blog" }
}

# blog.conf:9: location = /xmlrpc.php
route "xmlrpc-php" {
  path  = "/xmlrpc.php"
  exact = true
  respond { status = 403 }
}

# blog.conf:10: location ~ /\.(?!well-known).*
route "dot-files" {
  pattern = "/\\.(?:[^w]|\\z|w[^e]|w\\z|we[^l]|we\\z|wel[^l]|wel\\z|well[^\\-]|well\\z|well-[^k]|well-\\z|well-k[^n]|well-k\\z|well-kn[^o]|well-kn\\z|well-kno[^w]|well-kno\\z|well-know[^n]|well-know\\z)"
  order   = 1
  respond { status = 403 }
}

# blog.conf:11: location ~* /(?:uploads|files)/.*\.php$
route "uploads-files-php" {
  pattern = "(?i)/(?:uploads|files)/.*\\.php$"
  order   = 2
  respond { status = 403 }
}

# blog.conf:12: location ^~ /media/
route "media" {
  path = "/media/"
  files {
    root    = "/srv/blog"
    index   = ["index.php", "index.html"]
    max_age = "7d"
  }
}

# blog.conf:13: location /
route "php" {
  files { root = "/srv/blog" }
  fastcgi {
    scripts = ["/index.php", "/**/index.php"]
    params  = { SERVER_NAME = "blog.example.com" }
  }
}

# blog.conf:14: location /wp-admin
route "wp-admin" {
  pattern = "^/wp-admin"
  order   = 4
  service = "php"
  allow   = ["10.0.0.0/8"]
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
    params    = { SERVER_NAME = "blog.example.com" }
  }
  timeouts { response = "5m" }
}

# blog.conf:17: location ~ \.php$
route "wp-admin-scripts" {
  pattern = "^/wp-admin.*\\.php$"
  service = "php"
  allow   = ["10.0.0.0/8"]
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
    params    = { SERVER_NAME = "blog.example.com" }
  }
  timeouts { response = "5m" }
}

# blog.conf:23: location ~ \.php$
route "scripts" {
  pattern = "\\.php$"
  order   = 3
  service = "php"
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
    params    = { SERVER_NAME = "blog.example.com" }
  }
}

# blog.conf:27: location ~* \.(js|css|png|jpg)$
route "assets" {
  pattern = "(?i)\\.(js|css|png|jpg)$"
  order   = 2
  files {
    root    = "/srv/blog"
    max_age = "3650d"
  }
}
