service "app" { socket = "/run/app/app.sock" }

proxy {
  headers { response = { Strict-Transport-Security = "max-age=31536000" } }
}

route "app" {
  buffer     = "25MiB"
  error_page = "/srv/app/public/500.html"
  files { root = "/srv/app/public" } # Rails; Django has the next route instead
}

route "static" {
  path         = "/static/"
  strip_prefix = true
  files {
    root    = "/srv/app/staticfiles"
    max_age = "8760h"
  }
}

route "admin" {
  path    = "/admin/"
  service = "app"
  allow   = ["10.0.0.0/8"]
}

#> /static/a.css => file /srv/app/staticfiles/a.css | Strict-Transport-Security: max-age=31536000
#> /static/none.css => 404
#> /polls/ => app /polls/
#> /crash => page /srv/app/public/500.html
#> /%61dmin/ => 403
#> /admin/ | X-Forwarded-For: 10.0.0.1 => app /admin/
