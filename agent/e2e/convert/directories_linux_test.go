package convert

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

// The rules for "/admin/" do not match "/admin". nginx redirects that path while the directory exists, so no application gets it.
func TestDirectories_getTheirFinalSlashAsWithNginx(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const (
		app      = " location @app { proxy_pass " + application1 + "; } "
		fallback = "location / { try_files $uri $uri/ @app; }" + app
		closed   = " location /a/admin/ { deny all; }"
	)
	var probes []probe
	for _, dir := range []string{"/a/admin", "/a/open", "/Admin", "/a;b", "/50%25", "/v1.2"} {
		probes = append(probes, probe{Target: dir}, probe{Target: dir, Method: "POST"}, probe{Target: dir, Method: "PUT"}, probe{Target: dir + "/x.txt"})
	}
	for name, site := range map[string]string{
		"try_files":             fallback + closed,
		"error_page":            "location / { error_page 404 = @app; }" + app + closed,
		"a test with -e":        "location / { if (!-e $request_filename) { proxy_pass " + application1 + "; } }" + closed,
		"a test with -f":        "location / { if (!-f $request_filename) { proxy_pass " + application1 + "; } }" + closed,
		"a later candidate":     "location / { try_files $uri $uri.html $uri/ @app; }" + app + closed,
		"no candidate":          "location / { try_files $uri @app; }" + app + closed,
		"an expression":         fallback + "location ~ ^/[a-z]+/admin/ { deny all; }",
		"a condition":           fallback + "set $no 0; if ($uri ~ /admin/) { set $no 1; } if ($no) { return 403; }",
		"a map":                 fallback + "if ($closed) { return 403; }",
		"an unusual prefix":     `index index.php; location / { try_files $uri $uri/ /index.php; } location ^~ "/a;b/" { deny all; } location = /index.php { ` + runPHP + " }",
		"an index of its own":   "location /50%/ { index a.html; } location /a/open/ { index b.html; }",
		"a rejected index":      fallback + `location ~ \.html$ { deny all; }`,
		"an extension":          `location / { index start.html; } location ~ \.2$ { try_files $uri $uri/ /a.html; }`,
		"an extension of files": `location ~ \.2$ { try_files $uri =404; }`,
		"an exact extension":    "location = /v1.2 { }",
		"an alias":              "location /a/ { alias /srv/other/; }",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := "map $request_uri $closed { /admin/ 1; } server { listen 80; root /srv/shop; " + site + " }"
			if r := compare(t, trial{Site: []byte(text), Probes: probes}); r.Verdict != same {
				t.Errorf("%s\n%s", r, r.Output)
			}
		})
	}
}

func TestDirectories_needNotExistBecauseALocationNamesTheirIndex(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `index index.php; location /docs { expires 1h; } location ~ ^/(index|docs/index)\.php$ { ` + runPHP + ` } location ~ \.php$ { deny all; }`
	if r := compareWithPaths(t, site, "/docs", "/docs/", "/docs/sub/"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestDirectories_withADeniedIndexCountAsMissingAfterAnErrorPage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `index index.php; error_page 404 = /admin$uri; location = /index.php { ` + runPHP + ` } location ~ \.php$ { deny all; }
		location / { try_files $uri $uri/ /index.php; } location ^~ /metrics/ { try_files $uri $uri/ =404; }`
	if r := compareWithPaths(t, site, "/metrics/", "/admin/metrics/", "/admin/metrics/index.php"); r.Verdict > reported {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestDirectories_withAnEscapedSlashMayGetAnErrorPage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location ~ ^/metrics[^/] { return 404; } error_page 404 /404.html;`
	if r := compareWithPaths(t, site, "/metrics%2F", "/metrics/", "/metrics/index.html"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestDirectories_getNoSlashWhereABanOnDotFilesHolds(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location ~ /\.(?!well-known/) { return 404; } location ~ /\.(?!well-known) { return 404; }`
	if r := compareWithPaths(t, site, "/.well-known", "/.well-known/a.txt"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestDirectories_runTheScriptsOfEachWellKnown(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	if r := compareWithPaths(t, toScripts, "/.well-known/a.php", "/shop/.well-known/b/c.php"); r.Verdict != same || len(r.Messages) > 0 {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestDirectories_getTheIndexOfAnotherLocation(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`location /docs/ { try_files $uri /index.html; expires 1h; } location / { try_files $uri @app; } location @app { proxy_pass ` + application1 + `; }`,
	} {
		if r := compareWithPaths(t, site, "/docs", "/docs/", "/docs/index.html", "/docs/a.txt"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
	wantMessage(t, "index.html", []string{
		`location = /docs/ { root /srv/other; expires 1h; }`,
		`location = /docs/ { } location / { alias /srv/other/; expires 1h; }`,
		`location = /docs/ { } location /docs/ { alias /srv/other/; }`,
		`location = /docs/ { alias /srv/other/; }`,
		`location = /docs/ { ` + login + ` } location / { root /srv/other; add_header X-Frame-Options DENY; }`,
		`location = /docs/ { root /srv/other; } location / { try_files $uri @app; } location @app { proxy_pass ` + application1 + `; }`,
	}, "/docs", "/docs/", "/docs/index.html", "/docs/a.txt")
}

func TestDirectories_runNoIndexThatOnlyAnotherRootHas(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `index index.php; location = /docs/ { root /srv/other; } location ~ \.php$ { ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/docs/", "/docs/index.php"); strings.Contains(r.Output, `"/docs/index.php"`) || r.Verdict > reported { // a listed script is taken to exist
		t.Errorf("%s\n%s", r, r.Output)
	}
}
