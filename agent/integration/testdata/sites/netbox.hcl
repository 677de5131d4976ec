service "netbox" { port = 8001 }

route "netbox" {
  limits { request_body = "25MiB" }
}

route "static" {
  path         = "/static/"
  strip_prefix = true
  files { root = "/srv/netbox/collected" }
}

#> /static/a.css => file /srv/netbox/collected/a.css
#> /static../settings.py => hides /srv/netbox/settings.py
#> /dcim/ => netbox /dcim/ | Got-X-Real-Ip: 203.0.113.9
