# Converted by rondel convert from dropped-limits.conf.
# Rondel adds Via and headers that begin with Rondel-, and has its own ETags.
# An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations.
# dropped-limits.conf:1: worker_connections 512
#   the number of connections follows from ulimit -Hn and the memory: see limits.connections
# dropped-limits.conf:3: server 127.0.0.1:3000 max_fails=3 fail_timeout=20s
#   health checks and the route's outlier decide when an instance gets no requests, instead of max_fails, fail_timeout and slow_start
# dropped-limits.conf:3: keepalive 16
#   Rondel keeps up to 256 idle connections to an instance, for 30s: see limits.idle_per_instance and timeouts.instance_idle
# dropped-limits.conf:5: large_client_header_buffers 4 16k
#   all headers of a request may have 64KiB: see limits.request_head
# dropped-limits.conf:6: keepalive_requests 100
#   Rondel has no option for this timeout or limit
# dropped-limits.conf:7: proxy_next_upstream_tries 2
#   Rondel has its own limit of retries: see retry in a route

proxy {
  http            = ":80"
  ipv4_only       = ["http"]
  strict_requests = true
  nginx_statuses  = true
  limits { request_body = "1MiB" }
  headers { response = { Server = "", "X-Accel-*" = "" } }
}

service "app" { port = 3000 }

# dropped-limits.conf:8: location /
route "app" {
  buffer = "1MiB"
  headers { request = { "*_*" = "", Forwarded = "" } }
}
