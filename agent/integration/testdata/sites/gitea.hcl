service "gitea" { port = 3000 }

route "gitea" {
  path         = "/git"
  strip_prefix = true
}

#> /git/ann/repo/src/a%2Fb?c => gitea /ann/repo/src/a%2Fb?c | Got-X-Forwarded-Prefix: /git
#> /git?c => gitea /?c
