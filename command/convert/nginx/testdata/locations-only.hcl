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
  order   = 1
  service = "php"
  files {
    root = "/opt/monitor/public"
    try  = ["/{1}"]
  }
  fastcgi { params = { MONITOR_CONFIG = "/etc/monitor", SCRIPT_NAME = "/monitor/index.php" } }
}
