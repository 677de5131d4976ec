# Converted by rondel convert from nested-scripts.conf.

proxy {
  http = ":80"
  limits { request_body = "1MiB" }
}

service "php" {
  port     = 9000
  protocol = "fastcgi"
}

route "php" {
  files { root = "/srv/site" }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
  }
}

route "tool" {
  pattern = "^/tool"
  order   = 2
  service = "php"
  files { root = "/opt" }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
  }
}

route "tool-scripts" {
  pattern = "^/tool/(.+\\.php)$"
  service = "php"
  files { root = "/opt" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
  }
}

route "tool-css-js" {
  pattern = "^/tool(?i:/(.+\\.(css|js))$)"
  files {
    root    = "/opt"
    max_age = "1d"
  }
}

route "scripts" {
  pattern = "\\.php$"
  order   = 1
  service = "php"
  files { root = "/srv/site" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
  }
}
