service "puma" { socket = "/run/app/puma.sock" }

route "puma" {
  files {
    root    = "/srv/app/public"
    max_age = "8760h"
  }
}

#> /assets/a.css => file /srv/app/public/assets/a.css | Cache-Control: max-age=31536000 | Set-Cookie:
#> /users/1.json => puma /users/1.json
