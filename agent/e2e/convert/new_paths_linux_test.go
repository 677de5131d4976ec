package convert

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

const toScripts = ` location ~ \.php$ { ` + runPHP + " }"

func TestNewPaths_aCachedPageIsReported(t *testing.T) {
	t.Parallel()
	const (
		pages = "if (-f $request_filename/index.html) { rewrite (.*) $1/index.html break; } if (-f $request_filename.html) { rewrite (.*) $1.html break; } "
		rails = "location / { if (-f $request_filename) { break; } " + pages + "if (!-f $request_filename) { proxy_pass " + application1 + "; break; } }"
	)
	wantVerdicts(t, map[string]verdict{
		rails: reported,
		rails + "\nlocation = /secret.html { deny all; }":                                                           reported,
		rails + "\n" + `location ~ \.html$ { expires 1h; }`:                                                         reported,
		"location / { " + pages + "proxy_pass " + application1 + "; }":                                              reported,
		"location / { if (-f $request_filename/index.html) { rewrite ^ /other.html break; } try_files $uri =404; }": reported,
	}, "/", "/a", "/a/")
}

func TestNewPaths_aFileDoesNotGetOtherHeadersInSilence(t *testing.T) {
	t.Parallel()
	const pages = ` location ~ \.html$ { add_header X-Page 1; }`
	wantVerdicts(t, map[string]verdict{
		"location / { rewrite ^ /a.html break; }" + pages:                       reported,
		"location / { rewrite ^ $uri/index.html break; }" + pages:               reported,
		"location / { try_files $uri/index.html $uri.html $uri =404; }" + pages: same,
		"location / { try_files $uri/index.html $uri/ =404; }" + pages:          reported,
		"location / { rewrite ^ /a.txt break; }" + pages:                        same,
	}, "/", "/a")
}

func TestNewPaths_aFileGetsNoHeaderThatAnotherLocationHasUnderACondition(t *testing.T) {
	t.Parallel()
	site := `location /a/ { try_files $uri/index.html =404; } location ~ ^/a/.*\.html$ { if ($arg_b) { add_header X-Page 1; } }`
	wantVerdicts(t, map[string]verdict{site: same}, "/a/", "/a/?b=1", "/a/index.html")
}

func TestNewPaths_aMissingFileGetsTheErrorPage(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		"error_page 404 /404.html; location /a/ { if (!-f $request_filename) { rewrite ^ $uri.html break; } }":                 same,
		"location /a/ { try_files $uri @b; } location @b { root /srv/shop/b; error_page 404 /404.html; try_files $uri =404; }": same,
	}, "/a/b")
}

func TestNewPaths_aDirectoryOrAScriptDoesNotMoveInSilence(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		"location /docs { set $args $args&b=c; }":                                    reported,
		"location /a/ { try_files /docs/ =404; } location /docs/ {}":                 reported,
		"index index.php; location /a/ { try_files $uri /; }" + toScripts:            reported,
		"location /a/ { alias /srv/a/; try_files $uri $uri/index.php; }" + toScripts: reported,
		"location /a/ { rewrite ^ /b$uri.php; }" + toScripts:                         reported,
	}, "/a/b", "/a/b?c=d", "/docs", "/docs/", "/a/")
}

func TestNewPaths_anUploadedScriptDoesNotRun(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, location := range []string{
		"location ^~ /up/ { try_files $uri /make$uri.php; }",
		"location ^~ /up/ { if (!-e $request_filename) { rewrite ^ /make$uri.php last; } }",
		"location ~ ^/up/(.*)$ { try_files /store/$1 /make/$1.php; }",
		"location ^~ /up/ { try_files $uri /make$uri/; }",
		"location ~ ^/u[a-z]/ { try_files /store$uri /make$uri.php; }",
		"location ~ ^/u[a-z]/(.*)$ { try_files /store/$1 /make/$1.php; }",
	} {
		r := compareWithPaths(t, "index index.php; "+location+toScripts, "/up/", "/up/index.php", "/up/a.txt", "/up/a.php", "/up/a.php/b")
		if r.Verdict > reported || !strings.Contains(r.Output, "/make") && !strings.Contains(r.Output, "would also run uploaded ones") {
			t.Errorf("%s: %s\n%s", location, r, r.Output)
		}
	}
}

func TestNewPaths_aMissingIndexLeavesThemToTheFallback(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const site = `index index.php; rewrite /a$ /new/page last; location / { if (!-e $request_filename) { rewrite ^(.*)$ /index.php$1 last; } }
		location ~ \.php(/|$) { fastcgi_split_path_info ^(.+?\.php)(/.*)$; try_files $fastcgi_script_name =404; ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/a"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestNewPaths_aHeaderHasThePathBeforeProxyPass(t *testing.T) {
	t.Parallel()
	site := "location = /a { proxy_set_header X-Path $uri; add_header X-Path $uri; proxy_pass " + application1 + "/b; }"
	wantVerdicts(t, map[string]verdict{site: same}, "/a")
}

func TestNewPaths_aDirectoryAfterALookaheadIsNoGuard(t *testing.T) {
	t.Parallel()
	const site = "rewrite ^/old/(?!(x|y)/)(.*)$ /$2; location /shop/ { try_files $uri $uri/ =404; } location / { try_files $uri @app; } location @app { proxy_pass " + application1 + "; }"
	wantVerdicts(t, map[string]verdict{site: reported}, "/old/shop/", "/shop/a.txt", "/shop/")
}

func TestNewPaths_anAddedExtensionMayFollowAScript(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		"if ($arg_a) { set $b 1; } if ($b) { return 204; } location / { try_files $uri $uri.php; }" + toScripts: same,
	}, "/index", "/index.php/info", "/index.php/")
	wantMessage(t, "requests are denied", []string{
		"location / { rewrite ^ $uri.php last; }" + toScripts,
		"location / { if ($request_method = POST) { rewrite ^ $uri.php last; } }" + toScripts,
		"location / { try_files $uri.php =403; " + runPHP + " }",
	}, "/index", "/index.php/info", "/index.php/")
}

func TestNewPaths_aTestOfTheWholePathKeepsAScriptFromRunning(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = `location ~ \.php$ { try_files $uri FALLBACK; ` + runPHP + " } location @login { return 302 /login; }"
	for _, fallback := range []string{"=403", "=404", "@login"} {
		site := "if ($uri ~ ^/admin$) { return 403; }\nrewrite ^ $uri.php last;\n" + strings.Replace(scripts, "FALLBACK", fallback, 1)
		r := compareWithPaths(t, site, "/script", "/script.php/info")
		if r.Verdict > reported || strings.Contains(r.Output, "{rest}.php") {
			t.Errorf("%s: %s\n%s", fallback, r, r.Output)
		}
	}
}

func TestNewPaths_aLoginThatOnlyRondelAsksForIsReported(t *testing.T) {
	t.Parallel()
	const login = "auth_basic Staff; auth_basic_user_file /etc/nginx/users;\n"
	const captured = `location ~ ^/api(/.*\.php)$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $document_root$1; }\n"
	const rewritten = `location ~ ^/app/.*\.php$ { auth_basic off; ` + runPHP + " }\nlocation /app/ { auth_basic off; rewrite ^ $uri.php last; }"
	wantVerdicts(t, map[string]verdict{
		captured + `location ~ \.php$ { ` + login + runPHP + " }":                                              reported,
		strings.Replace(captured, "{", "{ root /srv/api;", 1) + `location ~ \.php$ { ` + login + runPHP + " }": same,
		login + rewritten: reported,
	}, "/api/script.php", "/app/missing")
}

func TestNewPaths_theIndexAtTheClientsOwnPathDoesNotRun(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		"location ^~ /old/ { rewrite ^/old/(.*)$ /new/$1 break; }",
		"location /old/ { rewrite ^/old/(.*)$ /new/$1 break; }",
		"location ^~ /old/ { rewrite ^/old/(.*)$ /new/$1 last; }",
		"location ^~ /old/ { rewrite ^/old/(.*)$ /new/$1 last; } location / { try_files $uri $uri/ =404; }",
		"location ^~ /old/ { try_files /new$uri /new$uri/ =404; }",
		"rewrite ^/old/(.*)$ /new/$1;",
		`location ~ ^/old/(\w+)/$ { rewrite ^/old/(\w+)/$ /new/$1.php last; }`,
	} {
		r := compareWithPaths(t, "index index.php; "+site+toScripts, "/old/", "/old/index.php", "/old/index.php/", "/old/a/", "/old/a/index.php")
		if r.Verdict > reported || slices.ContainsFunc(r.Examples, func(e string) bool { return strings.Contains(e, "/srv/shop/old") }) {
			t.Errorf("%s: %s\n%s", site, r, r.Output)
		}
	}
}
