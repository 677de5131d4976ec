service "keycloak" { port = 8080 }

proxy {
  headers { request = { "Client-Cert*" = "", "X-Original-*" = "", "X-B3-*" = "", Traceparent = "", Baggage = "" } }
}

route "keycloak" { path = ["/realms/", "/resources/", "/.well-known/"] }

route "internal" {
  service = "keycloak"
  allow   = ["10.0.0.0/8", "192.168.0.0/16"]
}

#> /realms/a%20b;c | Client-Cert-Chain: x => keycloak /realms/a%20b;c | Got-Client-Cert-Chain:
#> /admin/ => 403
#> /realms/%2e%2e/admin/ => 403
#> /realms/..;/admin/ => 403
#> /admin/ | X-Forwarded-For: 192.168.1.1 => keycloak /admin/
