# Converted by rondel convert from fastcgi-https.conf.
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
  headers { response = { "X-Accel-*" = "" } }
}

service "php" {
  port     = 9000
  protocol = "fastcgi"
}

# fastcgi-https.conf:1: server
route "site" {
  files { root = "/srv/shop" }
}

# fastcgi-https.conf:3: location ~ \.php$
route "scripts" {
  pattern = "\\.php$"
  service = "php"
  files { root = "/srv/shop" }
  fastcgi {
    scripts   = ["/index.php", "/**/*.php"]
    catch_all = false
    params    = { HTTPS = "on", SERVER_NAME = "" }
  }
  headers { request = { Forwarded = "" } }
}
