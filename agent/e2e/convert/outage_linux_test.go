package convert

import (
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

func TestOutage_visitorsGetTheStatusAndPageOfNginx(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const locations = "location / { proxy_pass " + application1 + "; } location ~ \\.php$ { " + runPHP + " }\n" +
		"location /staff/ { auth_request /check; proxy_pass " + application2 + "; }\n" +
		"location = /check { internal; proxy_pass http://127.0.0.1:4180; proxy_pass_request_body off; proxy_set_header Content-Length ''; }\n"
	for _, pages := range []string{
		"",
		"error_page 502 /502.html; location = /502.html { root /srv/errors; }",
		"error_page 500 502 503 504 /50x.html; location = /50x.html { root /srv/errors; }",
	} {
		site := "server { listen 80; root /srv/shop; " + locations + pages + " }"
		r := compare(t, trial{Site: []byte(site), Outage: true, Probes: []probe{{Target: "/a"}, {Target: "/index.php"}, {Target: "/staff/a"}}})
		if r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}
