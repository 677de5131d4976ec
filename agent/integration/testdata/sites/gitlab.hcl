service "workhorse" { socket = "/run/gitlab/workhorse.sock" }

route "workhorse" {
  error_page = "/srv/gitlab/public/{status}.html"
  headers { request = { X-Forwarded-Ssl = "on" } }
  timeouts { response = "5m" }
}

#> /api/v4/projects/a%2Fb => workhorse /api/v4/projects/a%2Fb | Got-X-Forwarded-Ssl: on | Got-X-Real-Ip: 203.0.113.9
#> /crash => page /srv/gitlab/public/502.html
