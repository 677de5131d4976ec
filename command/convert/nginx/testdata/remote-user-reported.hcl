# Converted by rondel convert from remote-user-reported.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# remote-user-reported.conf:3: auth_basic Staff
#   after a login Rondel sets headers such as Remote-User, and removes those that a client has sent; files get Cache-Control: private

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# remote-user-reported.conf:2: location /
# remote-user-reported.conf:5: proxy_set_header X-User $remote_user
#   the application does not get this header: Rondel passes the name of a user who has logged in only as Remote-User: let the application read that header
route "app" {
  buffer = "1MiB"
  basic_auth {
    file  = "/srv/site/users"
    realm = "Staff"
  }
  headers {
    request   = { "*_*" = "", Forwarded = "", X-User = "" }
    locations = { "http://127.0.0.1:3000/" = "/" }
  }
}
