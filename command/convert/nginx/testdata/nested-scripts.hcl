# Converted by rondel convert from nested-scripts.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI.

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

# nested-scripts.conf:1: server
route "php" {
  files {
    root  = "/srv/site"
    index = ["index.php"]
  }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
}

# nested-scripts.conf:5: location /tool
route "tool" {
  pattern = "^/tool"
  order   = 2
  service = "php"
  files {
    root  = "/opt"
    index = ["index.php"]
  }
  fastcgi {
    scripts   = ["/index.php", "/**/index.php"]
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
}

# nested-scripts.conf:7: location ~ ^/tool/(.+\.php)$
route "tool-scripts" {
  pattern = "^/tool/(.+\\.php)$"
  service = "php"
  files { root = "/opt" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
}

# nested-scripts.conf:8: location ~* ^/tool/(.+\.(css|js))$
route "tool-css-js" {
  pattern = "^/tool(?i:/(.+\\.(css|js))$)"
  files {
    root    = "/opt"
    max_age = "1d"
  }
}

# nested-scripts.conf:10: location ~ \.php$
route "scripts" {
  pattern = "\\.php$"
  order   = 1
  service = "php"
  files { root = "/srv/site" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
    params    = { SERVER_NAME = "" }
  }
}
