package convert

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

const withIndexScripts = "index index.php; location / { try_files $uri $uri/ /index.php?$args; } "

func TestIdleScripts_runUnderNoOtherName(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const asText = " { types {} default_type text/plain; }"
	for _, lines := range []string{
		`location ~* ^/up/.*.(html|htm|php|js)$` + asText, `location ~ /up/.*\.php$` + asText, `location ~ ^/up/.*\.php` + asText,
		`location ~ ^/up/[^/]+$` + asText, `location ~ ^/up/[^/]*$` + asText, `location ~* ^/up/.+\.\w+$` + asText,
		`location ~ ^/up/(.+\.\w+)$ { alias /srv/shop/up/$1; }`, `location ~ ^/up/(.+\.(?:php|js))$ { alias /srv/shop/up/$1; }`,
		`location ~ ^/up/(.*\.php)$ { alias /srv/shop/up/$1; }`, `location ~ ^/up/.*\.php$ { try_files $uri /404.html; }`,
		`location ~ ^/up/.*\.php$ { return 301 /; }`, `location ~ ^/up/.*\.php$ { try_files $uri /index.php; }`,
		`location ~ ^/up/.*\.php$ { proxy_pass ` + application1 + `; }`, `location ~ ^/up/.*\.php$ {} rewrite ^/v\d+/(.*)$ /$1;`,
		`location ~ (^|/)\bup/.*\.(php|js)\b { return 301 /; }`,
		`location = /up/index.php { return 301 /; }`, `rewrite ^/up/.*\.php$ / redirect;`, `location ^~ /up/ {} rewrite ^/v\d+/(.*)$ /$1;`,
	} {
		r := compareWithPaths(t, withIndexScripts+lines+toScripts,
			"/up/", "/up/index.php", "/up/index.php/a", "/up/index.php/a.php", "/up/a.js", "/v1/up/index.php")
		if r.Verdict > reported || !strings.Contains(r.Output, "its scripts") {
			t.Errorf("%s: %s\n%s", lines, r, r.Output)
		}
	}
}

func TestIdleScripts_aSecondNameDoesNotPassAsTheirOwnPath(t *testing.T) {
	t.Parallel()
	site := withIndexScripts + `location ~ ^/up/[^/]+\.php$ {} location ~ index\.php$ { ` + runPHP + " }"
	wantVerdicts(t, map[string]verdict{site: reported}, "/up/index.php", "/up/index.php/a.php", "/up/index.php%2fa.php", "/up/index%2Ephp/a.php", "/up/index.%70hp/a.php")
}

func TestIdleScripts_areNotRunByTheLocationOfTheirPathInfo(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, test := range []string{
		"try_files $uri =404;", "try_files $uri /page.html;", "if (!-f $request_filename) { return 404; }",
		`fastcgi_split_path_info ^(.+?\.api\.php)(/.*)$; try_files $fastcgi_script_name =404;`,
	} {
		for _, location := range []string{
			`location ~ /api/.*\.php$`, `location ~ \.api\.php$`, `location ~ ^/\w+/[^/]+/api/.*\.php`,
			`location ~ ^/up/[^/]+\.php$ { } location ~ \.php$`, `location / { proxy_pass ` + application1 + "; }\n" + `location ~ /api/.*\.php$`,
		} {
			site := location + " { " + test + " " + runPHP + " }"
			r := compareWithPaths(t, site, "/up/a.php", "/up/a.php/api/b.api.php", "/a/b/api/b.api.php")
			mayBeDenied := strings.HasSuffix(location, `\.php`) && strings.Contains(test, "/page.html") // no pattern tells its scripts from other files
			if r.Verdict > reported || slices.Contains(r.Denied, "/a/b/api/b.api.php") && !mayBeDenied {
				t.Errorf("%s: %s\n%s", site, r, r.Output)
			}
		}
	}
}

func TestIdleScripts_runInNoAlias(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, dir := range []string{"/app/", "/.app/"} {
		site := "location " + dir + ` { alias /srv/app/; index index.php; location ~ /up/.*\.php$ { return 301 /; } ` +
			`location ~ \.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass 127.0.0.1:9000; } }`
		if r := compareWithPaths(t, site, dir+"up/", dir+"up/index.php"); r.Verdict > reported || !strings.Contains(r.Output, "its scripts") {
			t.Errorf("%s: %s\n%s", site, r, r.Output)
		}
	}
}

func TestIdleScripts_noConditionLetsThemRun(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const uploads = ` location ~ ^/up/.*\.php$ { default_type text/plain; }`
	for _, lines := range []string{
		withIndexScripts + `if ($arg_a) { rewrite ^/$ /mobile/ redirect; }`,
		withIndexScripts + `if ($arg_a) { rewrite \.php$ /moved redirect; }`,
		`location / { try_files $uri $uri.php?$args; } if ($arg_a) { rewrite ^/page$ /index.php last; }`,
		`index index.php; location / { try_files $uri $uri/ @blog; } location @blog { try_files /blog$uri.php =404; ` + runPHP + " }",
	} {
		r := compareWithPaths(t, lines+uploads+toScripts, "/up/", "/up/?a=1", "/up/index.php", "/up/index.php?a=1", "/up/b", "/up/b?a=1", "/up/b.php", "/up/b.php?a=1")
		if r.Verdict > reported {
			t.Errorf("%s: %s\n%s", lines, r, r.Output)
		}
	}
}

func TestIdleScripts_otherRequestsKeepTheirAnswers(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const old = `location ~ ^/old/.*\.php$ `
	for lines, target := range map[string]string{
		old + `{ try_files /none /index.php?$args; }`:                                      "/old/index.php",
		old + `{ proxy_pass ` + application2 + `; }`:                                       "/old/",
		`location ~ (^|/)\. { return 301 /; }`:                                             "/old/",
		`location ~ (^|/)up/.*\.(php|js)$ { return 301 /; }`:                               "/old/",
		`location ~ \bld/.+\.\w+$ { return 301 /; }`:                                       "/old/",
		old + `{ return 301 /; }`:                                                          "/old/caf%C3%A9.php?a=b.php/c",
		old + `{ proxy_pass ` + application1 + `; }`:                                       "/old/%7Eme/a.php",
		old + `{ rewrite ^ /old/index.php break; ` + runPHP + " }":                         "/old/",
		`location ~ ^/old/(.*)\.php$ { try_files /pages/$1.html =404; }`:                   "/old/a.php",
		`rewrite ^/v\d+/(.*)$ /$1; location ^~ /old/ { proxy_pass ` + application1 + "; }": "/old/index.php",
	} {
		r := compareWithPaths(t, withIndexScripts+lines+toScripts, target, "/old/index.php", "/old/post.php", "/blog/post.php")
		if r.Verdict > reported || slices.Contains(r.Denied, target) {
			t.Errorf("%s: %s is denied: %s\n%s", lines, target, r, r.Output)
		}
	}
}

func TestIdleScripts_aRewriteToAnyScriptIsDenied(t *testing.T) {
	t.Parallel()
	const old = withIndexScripts + `location ~ ^/old/.*\.php$ `
	wantMessage(t, "the one at the client's own path", []string{
		old + `{ rewrite ^/old/(.*\.php)$ /new/$1 last; }` + toScripts,
		withIndexScripts + `rewrite ^/blog/(.*)\.php$ /p/$1 permanent; rewrite ^/p/(.*)$ /blog/$1.php last;` + toScripts,
		old + `{ return 301 /; } location /p/ { rewrite ^/p/(.*)$ /old/$1.php break; ` + runPHP + " }" + toScripts,
	}, "/p/post", "/old/a.php", "/old/index.php", "/old/post.php", "/blog/post.php")
}

func TestIdleScripts_needNoDenialIfNoRouteRunsThem(t *testing.T) {
	t.Parallel()
	const front = "location / { try_files $uri /index.php; } "
	wantVerdicts(t, map[string]verdict{
		front + `location ~ ^/up/[^/]+$ { expires 1d; }` + toScripts:                         same,
		front + "location = /index.php { " + runPHP + ` } location ~ \.\w+$ { expires 1d; }`: same,
		`location ~ ^/(a|b)/.+\.php$ { try_files $uri =404; ` + runPHP + " }":                same,
		withIndexScripts + `location ^~ /up/ { expires 1d; }` + toScripts:                    same,
		withIndexScripts + toScripts + ` location ~ \.\w+$ { expires 1d; }`:                  same,
	}, "/up/", "/up/a.txt", "/up/index.php", "/up/index.php/a")
}

func TestIdleScripts_aMovedApplicationHasNone(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	r := compareWithPaths(t, withIndexScripts+`rewrite ^/en/(.*)$ /$1;`+toScripts, "/en/", "/en/a.php", "/en/index.php/a")
	if r.Verdict > reported || strings.Contains(r.Output, "nginx does not run them here") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}
