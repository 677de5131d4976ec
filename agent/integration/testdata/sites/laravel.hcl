service "shop" {
  socket   = "/run/php/php-fpm.sock"
  protocol = "fastcgi"
}

route "shop" {
  host = "shop.example.com"
  files {
    root    = "/srv/shop/current/public"
    max_age = "168h"
  }
  headers { response = { X-Content-Type-Options = "nosniff", X-Powered-By = "" } }
  # WordPress: fastcgi { scripts = ["/index.php", "/wp-*.php", "/wp-admin/*.php"] }
}

route "other-names" {
  respond {
    status   = 301
    location = "https://shop.example.com{target}"
  }
}

#> /css/app.css => file /srv/shop/current/public/css/app.css | Cache-Control: max-age=604800 | X-Content-Type-Options: nosniff
#> /cart?a=1 => script /srv/shop/current/public/index.php | X-Powered-By:
#> /.env => hides /srv/shop/current/public/.env
#> /a?b | Host: www.example.com => 301 | Location: https://shop.example.com/a?b
