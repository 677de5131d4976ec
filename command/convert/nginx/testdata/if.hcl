# Converted by rondel convert from if.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# if.conf:2: if ($http_user_agent ~* (badbot|scraper))
route "denied-user-agent" {
  when { raw = { "header:User-Agent" = "~(?i)(badbot|scraper)" } }
  respond { status = 403 }
}

# if.conf:3: location /
# if.conf:4: if ($request_method = OPTIONS)
route "response-options" {
  order = 1
  when { method = ["OPTIONS"] }
  respond { status = 204 }
}

# if.conf:3: location /
route "app" {
  buffer = "1MiB"
  headers {
    request   = { "*_*" = "", Forwarded = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
