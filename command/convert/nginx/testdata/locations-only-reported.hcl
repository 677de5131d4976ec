# Converted by rondel convert from locations-only-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI.
# locations-only-reported.conf:1: location ~ ^/monitor/index\.php(.*)$
#   the file has no server, so other paths may get 404: to translate those too, convert the file that includes this one

proxy {
  http                 = ":80"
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

# locations-only-reported.conf:1: location ~ ^/monitor/index\.php(.*)$
# locations-only-reported.conf:3: fastcgi_param SCRIPT_FILENAME /opt/monitor/public/index.php
#   DOCUMENT_ROOT is /opt/monitor/public, the script's own root, where nginx passes /usr/share/nginx/html: check that the scripts do not read it
# locations-only-reported.conf:3: fastcgi_param SCRIPT_FILENAME /opt/monitor/public/index.php
#   SCRIPT_NAME is the script's path without what follows it, and so is DOCUMENT_URI, because its file is fixed: check that it reads REQUEST_URI, or name the file with $fastcgi_script_name
route "monitor-index-php" {
  path    = "/monitor/"
  pattern = "^/monitor/index\\.php(.*)$"
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/index.php"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}

# locations-only-reported.conf:7: location ~ ^/monitor(.+)?
# locations-only-reported.conf:3: fastcgi_param SCRIPT_FILENAME /opt/monitor/public/index.php
#   DOCUMENT_ROOT is /opt/monitor/public, the script's own root, where nginx passes /usr/share/nginx/html: check that the scripts do not read it
route "monitor-php" {
  pattern = "^/monitor(.+)?"
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/index.php"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}

# locations-only-reported.conf:7: location ~ ^/monitor(.+)?
# locations-only-reported.conf:3: fastcgi_param SCRIPT_FILENAME /opt/monitor/public/index.php
#   DOCUMENT_ROOT is /opt/monitor/public, the script's own root, where nginx passes /usr/share/nginx/html: check that the scripts do not read it
route "monitor" {
  path    = "/monitor/"
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/{rest}"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}
