# Converted by rondel convert from map.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
}

# map.conf:5: server
route "site" {
  files { root = "/srv/site" }
  limits { request_body = "1MiB" }
}

# map.conf:7: if ($moved)
route "redirect" {
  pattern = "(?i)^(?:/team)\\z"
  respond {
    status   = 301
    location = "/about/team"
  }
}

# map.conf:7: if ($moved)
route "redirect-by-pattern" {
  pattern = "(?i)^(?:/press)\\z"
  respond {
    status   = 301
    location = "/about/press"
  }
}
