service "web" { port = 3000 }
service "streaming" { port = 4000 }

route "web" { error_page = "/srv/social/public/500.html" }
route "streaming" { path = "/api/v1/streaming" }

route "assets" {
  path = ["/assets/", "/avatars/", "/emoji/", "/headers/", "/packs/", "/shortcuts/", "/sounds/", "/sw.js", "/system/"]
  files { root = "/srv/social/public" }
  headers { response = { Cache-Control = "public, max-age=604800", Strict-Transport-Security = "max-age=63072000" } }
}

#> /@ann => web /@ann
#> /api/v1/streaming/user => streaming /api/v1/streaming/user
#> /sw.js => file /srv/social/public/sw.js | Cache-Control: public, max-age=604800
#> /system/none.png => 404 | Cache-Control: no-store
#> /crash => page /srv/social/public/500.html
