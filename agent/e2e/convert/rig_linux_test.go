package convert

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

const shopSite = `server {
  listen 80;
  root /srv/shop;
  location / { try_files $uri $uri/ =404; }
  location /api/ {
    proxy_pass http://api/;
    proxy_redirect off;
    proxy_set_header Host $host;
    add_header X-Frame-Options DENY;
  }
  location /staff/ { allow 10.0.0.0/8; deny all; }
  location /private/ { auth_basic Staff; auth_basic_user_file /etc/shop/users; }
}`

const shopTranslation = `proxy { http = ":80" }
service "api" {
  address = "api"
  port    = 80
}
route "shop" {
  files { root = "/srv/shop" }
}
route "api" {
  path         = "/api/"
  strip_prefix = true
  headers { response = { X-Frame-Options = "DENY" } }
}
route "to-api" {
  path  = "/api"
  exact = true
  respond {
    status   = 301
    location = "/api/?{query}"
  }
  headers { response = { X-Frame-Options = "DENY" } }
}
route "staff" {
  path  = "/staff/"
  allow = ["10.0.0.0/8"]
  files { root = "/srv/shop" }
}
route "private" {
  path = "/private/"
  basic_auth { file = "/etc/shop/users" }
  files { root = "/srv/shop" }
}`

func TestRig_noticesWrongTranslations(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for name, c := range map[string]struct {
		remove, message string
		want            verdict
		example         string
	}{
		"none":                         {"", "", same, ""},
		"dropped address rule":         {`allow = ["10.0.0.0/8"]`, "", guardLost, "/staff/"},
		"dropped login with a message": {`basic_auth { file = "/etc/shop/users" }`, ":12: lost", guardLost, "/private/"},
		"wrong upstream path":          {"strip_prefix = true", "", silent, `target "/api/`},
		"lost header":                  {`X-Frame-Options = "DENY"`, "", silent, `X-Frame-Options "DENY"`},
		"lost header with a message":   {`X-Frame-Options = "DENY"`, ":9: lost", reported, `X-Frame-Options "DENY"`},
		"message about another path":   {`X-Frame-Options = "DENY"`, ":11: lost", silent, `X-Frame-Options "DENY"`},
		"broken output":                {`route "shop" {`, "", invalid, "rondel validate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := trial{Site: []byte(shopSite), Output: strings.Replace(shopTranslation, c.remove, "", 1)}
			if c.message != "" {
				job.Messages = []string{siteFile + c.message}
			}
			if r := compare(t, job); r.Verdict != c.want || !strings.Contains(r.String(), c.example) {
				t.Errorf("want %q with %q, got %s", c.want, c.example, r)
			}
		})
	}
}
