# Converted by rondel convert from auth-basic.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# auth-basic.conf:3: auth_basic Staff
#   after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private

proxy {
  http                 = ":80"
  ipv4_only            = ["http"]
  strict_requests      = true
  nginx_statuses       = true
  redirect_directories = true
  limits { request_body = "1MiB" }
}

# auth-basic.conf:1: server
route "site" {
  basic_auth {
    file  = "/srv/site/users"
    realm = "Staff"
  }
  files { root = "/srv/site/public" }
}

# auth-basic.conf:5: location /open/
route "open" {
  path = "/open/"
  files { root = "/srv/site/public" }
}
