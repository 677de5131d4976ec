package convert

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

// nginx compares Content-Length with the limit of each location that a path selects, and a chunked body with that of the location that reads it.
func TestBodyLimits_aChunkedBodyHasTheLimitOfItsReader(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const pass = " proxy_pass " + application1 + "; }"
	for _, site := range []string{
		"location / { try_files /dev/null @app; }\nlocation /a/ { client_max_body_size 0; try_files /dev/null @app; }\nlocation @app { client_max_body_size 1k;" + pass,
		"location / { client_max_body_size 1k; try_files $uri @app; }\nlocation @app { client_max_body_size 2m;" + pass,
		"location /a/ { client_max_body_size 1k; rewrite ^/a/(.*) /b/$1 last; }\nlocation /b/ { client_max_body_size 4k;" + pass,
		"location / { client_max_body_size 1k; try_files $uri $uri/ /index.php; }\nlocation ~ \\.php$ { client_max_body_size 4k; " + runPHP + " }",
	} {
		if r := compareWithPaths(t, site, "/a.txt", "/a/b"); r.Verdict != same {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestBodyLimits_aChunkedBodyHasThePageOfItsReader(t *testing.T) {
	t.Parallel()
	const app = "location @app { client_max_body_size 1k; proxy_pass " + application1 + ";"
	const page = "error_page 413 /413.html;\n"
	wantVerdicts(t, map[string]verdict{
		page + "location / { client_max_body_size 4k; try_files $uri @app; }\n" + app + " }":                                same,
		"location / { client_max_body_size 4k; " + page + "try_files $uri @app; }\n" + app + page + " }":                    same,
		page + "location / { client_max_body_size 0; try_files $uri @app; }\n" + app + " }":                                 reported,
		page + "location / { client_max_body_size 4k; try_files $uri @app; }\n" + app + "\nerror_page 413 /big/413.html; }": reported,
	}, "/a")
}

func TestBodyLimits_theRemedyEndsTheDifference(t *testing.T) {
	t.Parallel()
	const scripts = "location ~ \\.php$ { client_max_body_size 4k; try_files $uri @other; " + runPHP + " }\n" +
		"location @other { client_max_body_size LIMIT; rewrite ^ /index.php break; " + runPHP + " }"
	const pages = "location / { client_max_body_size LIMIT; error_page 413 /413.html; try_files $uri @app; }\n" +
		"location @app { client_max_body_size 4k; error_page 413 /413.html; proxy_pass " + application1 + "; }"
	withLimit := func(site, limit string) string { return strings.Replace(site, "LIMIT", limit, 1) }
	wantVerdicts(t, map[string]verdict{
		withLimit(scripts, "1k"): reported,
		withLimit(scripts, "4k"): same,
		withLimit(pages, "0"):    reported,
		withLimit(pages, "4k"):   same,
	}, "/a.php", "/a")
}
