# Converted by rondel convert from satisfy.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# satisfy.conf:6: auth_basic Staff
#   after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# satisfy.conf:1: server
route "site" {
  basic_auth {
    file      = "/srv/site/users"
    realm     = "Staff"
    skip_from = ["10.0.0.0/8"]
  }
  files { root = "/srv/site/public" }
}
