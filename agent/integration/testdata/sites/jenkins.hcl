service "jenkins" { port = 8080 }

route "jenkins" {
  timeouts { response = "90s" }
}

#> /job/a%2Fb/ => jenkins /job/a%2Fb/ | Got-X-Real-Ip: 203.0.113.9
