# Converted by rondel convert from referers.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# referers.conf:1: server
route "site" {
  files { root = "/srv/site" }
}

# referers.conf:3: location /images/
# referers.conf:5: if ($invalid_referer)
route "images-referer-referer" {
  path = "/images/"
  when {
    raw = {
      "count:Referer" = "!0"
      "header:Referer" = [
        "",
        "~^.{1,10}$",
        "~^(?i:https?)://[^/:]{257}",
        "!~^(?i:https?)://(?i:example[.]com)(?:[/:]|$)",
        "!~^(?i:https?)://(?i:[^/:]*[.]example[.]com)(?:[/:]|$)",
      ]
    }
  }
  respond { status = 403 }
}
