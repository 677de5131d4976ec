service "cloud" {
  socket   = "/run/php/php-fpm.sock"
  protocol = "fastcgi"
}

route "cloud" {
  files {
    root    = "/srv/cloud"
    max_age = "4380h"
  }
  fastcgi {
    scripts = ["/index.php", "/remote.php", "/public.php", "/cron.php", "/status.php", "/ocs/v*.php", "/ocs-provider/*.php", "/updater/*.php", "/core/ajax/update.php"]
    params  = { front_controller_active = true, modHeadersAvailable = true }
  }
  headers { response = { X-Frame-Options = "SAMEORIGIN", X-Robots-Tag = "noindex, nofollow", X-Powered-By = "" } }
  limits { request_body = "512MiB" }
}

route "internals" {
  path = ["/3rdparty", "/build", "/config", "/console.php", "/data", "/lib", "/occ", "/templates", "/tests"]
  respond { status = 404 }
}

route "calendars" {
  path = ["/.well-known/caldav", "/.well-known/carddav"]
  respond {
    status   = 301
    location = "/remote.php/dav/"
  }
}

route "discovery" {
  path = "/.well-known"
  respond {
    status   = 301
    location = "/index.php{target}"
  }
}

#> /apps/files/ => script /srv/cloud/index.php | X-Robots-Tag: noindex, nofollow | Got-Front_controller_active: true
#> /remote.php/dav/files/ann/.profile => script /srv/cloud/remote.php
#> /dist/a.mjs => file /srv/cloud/dist/a.mjs | Content-Type: text/javascript; charset=utf-8
#> /dist/../%64ata/ann/a.png => hides /srv/cloud/data/ann/a.png
#> /.well-known/carddav => 301 | Location: /remote.php/dav/
#> /.well-known/webfinger?a => 301 | Location: /index.php/.well-known/webfinger?a
