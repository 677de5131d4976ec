# Converted by rondel convert from blog.conf.

proxy {
  http = ":80"
  limits { request_body = "64MiB" }
}

service "php" {
  socket   = "/run/php/blog.sock"
  protocol = "fastcgi"
}

route "favicon-ico" {
  path  = "/favicon.ico"
  exact = true
  files { root = "/srv/blog" }
}

route "xmlrpc-php" {
  path  = "/xmlrpc.php"
  exact = true
  respond { status = 403 }
}

# blog.conf:10: location ~ /\.(?!well-known).*
#   the pattern spells out the lookahead, which RE2 lacks
route "dot-files" {
  pattern = "/\\.(?:$|[^w]|w(?:$|[^e]|e(?:$|[^l]|l(?:$|[^l]|l(?:$|[^-]|-(?:$|[^k]|k(?:$|[^n]|n(?:$|[^o]|o(?:$|[^w]|w(?:$|[^n]))))))))))"
  order   = 1
  respond { status = 403 }
}

route "uploads-files-php" {
  pattern = "(?i)/(?:uploads|files)/.*\\.php$"
  order   = 2
  respond { status = 403 }
}

route "media" {
  path = "/media/"
  files {
    root    = "/srv/blog"
    max_age = "7d"
  }
}

route "php" {
  files { root = "/srv/blog" }
  fastcgi { scripts = ["/index.php", "/**/index.php"] }
}

route "wp-admin" {
  pattern = "^/wp-admin"
  order   = 4
  service = "php"
  allow   = ["10.0.0.0/8"]
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
  }
  timeouts { response = "5m" }
}

route "wp-admin-scripts" {
  pattern = "^/wp-admin.*\\.php$"
  service = "php"
  allow   = ["10.0.0.0/8"]
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
  }
  timeouts { response = "5m" }
}

route "scripts" {
  pattern = "\\.php$"
  order   = 3
  service = "php"
  files { root = "/srv/blog" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
  }
}

route "assets" {
  pattern = "(?i)\\.(js|css|png|jpg)$"
  order   = 2
  files {
    root    = "/srv/blog"
    max_age = "3650d"
  }
}
