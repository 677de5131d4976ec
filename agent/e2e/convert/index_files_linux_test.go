package convert

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

func TestIndexFiles_areReportedIfTheirOwnPathGetsAnotherLocation(t *testing.T) {
	t.Parallel()
	const exact = "location = /docs/ { } "
	wantMessage(t, "directory", []string{
		exact + "location / { root /srv/other; }",
		exact + "location /docs/ { alias /srv/other/; }",
		exact + "location / { try_files /missing.html =403; }",
		exact + "location / { try_files /maintenance.html $uri =404; }",
		exact + "location / { try_files /cache$uri $uri =404; }",
		exact + "location / { root /srv/other; try_files /missing.html =403; }",
		exact + "location /docs/ { alias /srv/other/; try_files /missing.html =403; }",
		exact + "location / { proxy_pass " + application1 + "; }",
		exact + "location / { return 302 /moved; }",
		"location = /docs/ { index index.php; } location /docs/ { alias /srv/other/; }",
		"location = /docs/ { allow 10.0.0.0/8; deny all; } location / { proxy_pass " + application1 + "; }",
		"location = /docs/ { index a.html b.html; } location = /docs/b.html { return 302 /moved; }",
		`location ~ ^/docs/.+\.html$ { return 302 /moved; }`,
		"location = /docs/ { allow 10.0.0.0/8; deny all; } location / { " + login + " proxy_pass " + application1 + "; }",
	}, "/docs", "/docs/", "/docs/?a=1", "/docs/index.html", "/docs/index.php", "/docs/b.html")
}

func TestIndexFiles_doNotRunIfTheirPathGetsAnotherScript(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = ` location ~ ^/(index|app)\.php$ { ` + runPHP + " }"
	for _, directory := range []string{"", "location = /docs/ { }", "location = /docs/ { try_files /none $uri/ =404; }", "location /docs/ { }", "location ~ ^/docs/$ { root /srv/other; }", "location /docs/ { try_files $uri $uri/ /app.php; }"} {
		for _, index := range []string{"= /docs/index.php", `~ ^/docs/.+`} {
			for _, lines := range []string{"deny all; error_page 403 = /app.php;", "rewrite ^ /index.php last;", "try_files /none /app.php;", runPHP + " fastcgi_param SCRIPT_FILENAME /srv/shop/app.php;"} {
				site := "index index.php; error_page 404 = /app.php; " + directory + " location " + index + " { " + lines + " }" + scripts
				if r := compareWithPaths(t, site, "/docs/", "/docs/index.php", "/docs/a/", "/docs/a/index.php"); r.Verdict > reported {
					t.Errorf("%s: %s\n%s", site, r, r.Output)
				}
			}
		}
	}
}

func TestIndexFiles_ofAnAliasWithoutItsSlash(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const other = "location /other/ { root /srv; } " // the rig creates its index
	for _, site := range []string{
		"set $dir /srv/other/; location /docs/ { alias $dir; }",
		"location = /docs/ { alias /srv/other; }",
		"location ~ ^/docs/$ { alias /srv/other; }",
		"location ~ ^/(docs|help)/$ { alias /srv/$1; }",
		`location ~ ^/(\w+)/$ { alias /srv/$1; }`,
	} {
		site = other + site
		if r := compareWithPaths(t, site, "/docs/", "/docs/index.html", "/docs/a/", "/other/"); r.Verdict != same {
			t.Errorf("%s: %s\n%s", site, r, r.Output)
		}
	}
	const site = other + "location /docs/ { alias /srv/other; } "
	for _, lines := range []string{"location = /a { rewrite ^ /docs/ last; }", "location / { try_files $uri /docs/; }"} {
		if r := compareWithPaths(t, site+lines, "/a", "/docs/", "/other/"); r.Verdict > reported {
			t.Errorf("%s: %s\n%s", lines, r, r.Output)
		}
	}
	wantMessage(t, "end the alias with a slash", []string{
		other + "location /docs/ { alias /srv/other; }",
		other + "location /docs/ { alias /srv/other; try_files $uri $uri/ =404; }",
		other + "set $dir /srv/other; location /docs/ { alias $dir; }",
		other + "location ~ ^/docs/(.*)$ { alias /srv/other$1; }",
		other + "location /docs/ { alias /srv/other; deny 10.1.2.3; expires 1h; }",
	}, "/docs/", "/docs/index.html", "/docs/a/", "/other/")
}

func TestIndexFiles_loseNothingInSilence(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const toApp = "proxy_pass " + application1 + ";"
	for _, site := range []string{
		"location = /docs/ { allow 10.0.0.0/8; deny all; } location / { deny 10.1.2.3; " + toApp + " }",
		"location = /docs/ { try_files $uri $uri/ @o; } location @o { root /srv/other; } location = /docs/index.html { " + toApp + " }",
		"location = /docs/ { index home.html; error_page 403 404 = @o; } location @o { index index.html; }",
	} {
		if r := compareWithPaths(t, site, "/docs/", "/docs/index.html"); r.Verdict > reported {
			t.Errorf("%s: %s\n%s", site, r, r.Output)
		}
	}
}

func TestIndexFiles_theOnlyIndexThatRunsMayBeMissing(t *testing.T) {
	t.Parallel()
	const index, scripts = "index index.php index.html; ", ` location ~ ^/docs/[a-z]+\.php { ` + runPHP + " }"
	wantVerdicts(t, map[string]verdict{
		index + "location /docs { }" + scripts:                                    same,
		index + "location /docs { try_files $uri $uri/ /index.html; }" + scripts:  same,
		index + "location /docs/ { try_files $uri $uri/ /index.html; }" + scripts: same,
	}, "/docs", "/docs/", "/docs/sub/")
}

// nginx appends fastcgi_index only to $fastcgi_script_name, so a test of $uri finds no file for a directory.
func TestIndexFiles_onlyTheScriptsNameHasFastCGIIndex(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, test := range []string{
		"try_files $uri =404;",
		"try_files $uri /index.php;",
		"try_files $fastcgi_script_name =404;",
		"if (!-f $request_filename) { return 403; }",
		"if (!-f $document_root$fastcgi_script_name) { return 403; }",
	} {
		site := "location = /docs/ { fastcgi_index index.php; " + test + runPHP + " }" + toScripts
		if r := compareWithPaths(t, site, "/docs/", "/docs/index.php"); r.Verdict > reported || r.Verdict == reported && !strings.Contains(test, "script_name") {
			t.Errorf("%s: %s\n%s", test, r, r.Output)
		}
	}
}

func TestIndexFiles_aDirectorysLoginHasItsOwnHeaders(t *testing.T) {
	t.Parallel()
	const site = `client_max_body_size 0; location /docs/ { if ($arg_a) { return 403; }
		location = /docs/ { auth_basic Staff; auth_basic_user_file /etc/nginx/users; add_header X-A a always; } }`
	remedied := strings.Replace(site, "if (", "add_header X-A a always; if (", 1)
	wantVerdicts(t, map[string]verdict{site: reported, remedied: same}, "/docs/", "/docs/index.html")
}
