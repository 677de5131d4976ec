package convert

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

// A PHP application below a path is written in many ways. Each must run the same scripts with the same variables, and keep its rules.
func TestMounted_anApplicationBelowAPathRunsAsInNginx(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const rules = `location ~ ^/app/(lib|conf)/ { deny all; } location = /app/setup.php { deny all; }`
	fallbacks := []string{"", "try_files $uri $uri/ @app;"}
	for i, mount := range []string{"/app/ { alias /srv/app/;", "/app { alias /srv/app;", "/app { alias /srv/app/;"} {
		for j, scripts := range []string{
			`\.php$ { PHP $request_filename; }`,
			`\.php { PHP $request_filename; }`,
			`^/app/(.+\.php)$ { PHP /srv/app/$1; }`,
			`^/app(/.+\.php)$ { if (!-f $request_filename) { return 404; } PHP /srv/app$1; }`,
		} {
			scripts = strings.Replace(scripts, "PHP", runPHP+" fastcgi_param SCRIPT_FILENAME", 1)
			site := fmt.Sprintf("index index.php; location %s %s %s location ~ %s } location @app { rewrite ^ /app/index.php last; }", mount, fallbacks[(i+j)%2], rules, scripts)
			r := compareWithPaths(t, site, "/app", "/app/", "/app/a.php", "/app/a.phps", "/app/a.txt", "/app/b/", "/app/b/c.php", "/app/lib/a.php", "/app/setup.php")
			// Only the last form has a difference, and its message explains none at these paths.
			if r.Verdict != same && (i < 2 || r.Verdict != reported || len(r.Messages) != 1 || !aboutSiblings.MatchString(r.Messages[0])) {
				t.Errorf("%s\n%s", r, r.Output)
			}
		}
	}
}

func TestMounted_otherFormsRunTheSameScripts(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`location /app/ { alias /srv/app/; } location ~ ^/app/(.+\.php)$ { root /srv/app; PHP $document_root/$1; }`,
		`location /app { alias /srv/app/; try_files $uri /index.php; } location ~ \.php$ { PHP $request_filename; }`,
		`location /app/ { alias /srv/app/; location ~ \.php$ { try_files $uri /app/index.php; PHP $request_filename; } }`,
		`location /app/ { alias /srv/app/; location ~ \.php$ { if (!-f $request_filename) { rewrite ^ /app/index.php last; } PHP $request_filename; } }`,
	} {
		site = "index index.php; " + strings.Replace(site, "PHP", runPHP+" fastcgi_param SCRIPT_FILENAME", 1)
		if r := compareWithPaths(t, site, "/app/", "/app/a.php", "/app/a.txt", "/app/b/", "/app/b/index.php"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

// nginx takes "/applib/a.txt" for "/app/lib/a.txt", and does not apply the rule for that path.
func TestMounted_aPathWithoutTheSlashAvoidsNoRule(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location /app { alias /srv/app/; location /app/lib/ { deny all; } location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; } }"
	r := compareWithPaths(t, site, "/app/a.php", "/app/lib/a.txt", "/applib/a.txt", "/applib/a.php")
	if r.Verdict != reported || len(r.Messages) != 1 || !aboutSiblings.MatchString(r.Messages[0]) || strings.Contains(r.Output, "{1}") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

// The capture has the slash for "/app/a.php", and none for "/appa.php", which nginx takes for a script beside the alias.
func TestMounted_aCaptureMayBeginRightAfterTheAlias(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const site = `location /app { alias /srv/app; location ~ ^/app(.+\.php)$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $document_root$1; } }"
	r := compareWithPaths(t, site, "/app/a.php", "/app/b/c.php", "/appa.php")
	if r.Verdict != reported || len(r.Messages) != 1 || !aboutSiblings.MatchString(r.Messages[0]) {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestMounted_aFallbacksScriptMayHaveASecondNameInAnAlias(t *testing.T) {
	t.Parallel()
	const alias = "location /app/ { alias /srv/app/;\ntry_files $uri /index.php$uri; }\n"
	wantVerdicts(t, map[string]verdict{
		alias + `location ~ ^/index\.php(/|$) { ` + runPHP + " }": reported,
		alias + `location ~ \.php(/|$) { ` + runPHP + " }":        same,
	}, "/app/index.php/info", "/app/page")
}

// With the prefix in its name, /app/a.php would run /srv/app/app/a.php.
func TestMounted_aSplitThatRemovesThePrefixRunsNoOtherScript(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = `location /app/ { alias /srv/app/; location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME "
	for _, split := range []string{`^/app(.+?\.php)(/.*)?$`, `(/[^/]+\.php)(/.*)?$`} {
		r := compareWithPaths(t, scripts+"/srv/app$fastcgi_script_name; fastcgi_split_path_info "+split+"; } }", "/app/a.php", "/app/app/a.php")
		if r.Verdict != reported || strings.Contains(r.Output, "*.php") || !strings.Contains(r.Output, "leaves out the beginning") {
			t.Errorf("%s: %s\n%s", split, r, r.Output)
		}
	}
	wantVerdicts(t, map[string]verdict{scripts + "$request_filename; } }": same}, "/app/a.php", "/app/app/a.php") // the remedy
}
