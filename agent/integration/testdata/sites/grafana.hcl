service "grafana" { port = 3000 }

route "grafana" { path = "/grafana/" }

#> /grafana/api/live/ws => grafana /grafana/api/live/ws | Got-Host: shop.example.com
#> /other => 404
