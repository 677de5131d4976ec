# Converted by rondel convert from locations-only.conf.

proxy {
  http = ":80"
  limits { request_body = "1MiB" }
}

service "php" {
  port     = 9000
  protocol = "fastcgi"
}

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

route "monitor" {
  pattern = "^/monitor(.+)?"
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/index.php"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}

route "monitor-2" {
  path    = "/monitor/"
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/{rest}"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}
