service "blog" {
  socket   = "/run/php/php-fpm.sock"
  protocol = "fastcgi"
}

route "blog" {
  host = "shop.example.com"
  files {
    root    = "/srv/blog"
    max_age = "8760h"
  }
  fastcgi { scripts = ["/index.php", "/wp-*.php", "/wp-admin/*.php"] }
}

route "other-names" {
  respond {
    status   = 302
    location = "https://shop.example.com{target}"
  }
}

#> /2026/hello/ => script /srv/blog/index.php
#> /wp-login.php => script /srv/blog/wp-login.php
#> /wp-admin/ => script /srv/blog/wp-admin/index.php
#> /wp-content/uploads/a.png => file /srv/blog/wp-content/uploads/a.png | Cache-Control: max-age=31536000
#> /wp-content/uploads/a.php => hides /srv/blog/wp-content/uploads/a.php
#> /.htaccess => hides /srv/blog/.htaccess
#> /a | Host: other.test => 302 | Location: https://shop.example.com/a
