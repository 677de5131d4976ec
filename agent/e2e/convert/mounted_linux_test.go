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
			if r.Verdict != same {
				t.Errorf("%s\n%s", r, r.Output)
			}
		}
	}
}

func TestMounted_aPathWithoutTheSlashHasOneMessage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `index index.php; location /app { alias /srv/app/; location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; } }"
	r := compareWithPaths(t, site, "/app/a.php", "/appa.php", "/appa.txt")
	if r.Verdict != reported || len(r.Messages) != 1 || !aboutSiblings.MatchString(r.Messages[0]) {
		t.Errorf("%s\n%s", r, r.Output)
	}
}
