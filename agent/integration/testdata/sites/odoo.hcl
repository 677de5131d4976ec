service "odoo" { port = 8069 }
service "chat" { port = 8072 }

proxy {
  headers {
    response = { Strict-Transport-Security = "max-age=31536000" }
    cookies  = "Secure; SameSite=Lax"
  }
}

route "odoo" {}
route "chat" { path = "/websocket" }

#> /web => odoo /web | Set-Cookie: id=1; Secure; SameSite=Lax
#> /websocket => chat /websocket | Strict-Transport-Security: max-age=31536000
