service "site" {
  socket   = "/run/php/php-fpm.sock"
  protocol = "fastcgi"
}

route "site" {
  host = ["shop.example.com", "www.example.com"]
  files { root = "/srv/site/public" }
}

#> /build/a.js | Host: www.example.com => file /srv/site/public/build/a.js
#> /blog/1 => script /srv/site/public/index.php
#> /other.php => hides /srv/site/public/other.php
