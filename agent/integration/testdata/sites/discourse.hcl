service "forum" { socket = "/run/forum/app.sock" }
service "avatars" { port = 8081 }

route "forum" {
  files { root = "/srv/forum/public" }
}

route "assets" {
  path = ["/assets/", "/plugins/", "/uploads/default/optimized/"]
  files {
    root    = "/srv/forum/public"
    max_age = "8760h"
  }
  headers { response = { Access-Control-Allow-Origin = "*" } }
}

route "downloads" {
  path    = ["/uploads/", "/admin/backups/"]
  service = "forum"
  files { accel_redirect = { "/downloads/" = "/srv/forum/public" } }
  headers { request = { X-Sendfile-Type = "X-Accel-Redirect", X-Accel-Mapping = "/srv/forum/public/=/downloads/" } }
}

route "backups" {
  path = "/backups/"
  respond { status = 404 }
}

route "icon" {
  path = "/favicon.ico"
  respond { status = 204 }
}

route "avatars" {
  path         = "/letter_avatar_proxy/"
  strip_prefix = true
  sticky { enabled = false }
  headers {
    request  = { Host = "avatars.example.com", Cookie = "" }
    response = { Set-Cookie = "" }
  }
}

#> /latest => forum /latest
#> /assets/a.woff2 => file /srv/forum/public/assets/a.woff2 | Access-Control-Allow-Origin: *
#> /admin/backups/1?send=/downloads/backups/1.tar => file /srv/forum/public/backups/1.tar | Got-X-Sendfile-Type: X-Accel-Redirect
#> //backups/1.tar => hides /srv/forum/public/backups/1.tar
#> /%75ploads/a.pdf => hides /srv/forum/public/uploads/a.pdf
#> /favicon.ico => 204
#> /letter_avatar_proxy/a.png | Cookie: a=1 => avatars /a.png | Got-Host: avatars.example.com | Got-Cookie: | Set-Cookie:
