# Converted by rondel convert from error-page.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# error-page.conf:1: server
route "site" {
  error_page = "/srv/site/{status}.html"
  files { root = "/srv/site" }
}

# error-page.conf:4: location = /404.html
route "404-html" {
  path       = "/404.html"
  exact      = true
  error_page = "/srv/site/{status}.html"
  respond { status = 404 }
}
