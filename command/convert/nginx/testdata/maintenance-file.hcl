# Converted by rondel convert from maintenance-file.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# maintenance-file.conf:2: if (-f /srv/site/maintenance)
#   each agent looks for this file on its own machine: when you create or remove it, do so on every machine, and keep it out of /tmp, which the systemd unit hides

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# maintenance-file.conf:2: if (-f /srv/site/maintenance)
route "unavailable-maintenance" {
  when { raw = { "file:/srv/site/maintenance" = "regular" } }
  respond { status = 503 }
  headers { response = { Retry-After = "" } }
}

# maintenance-file.conf:3: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
