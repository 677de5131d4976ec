package convert

import (
	"fmt"
	"os"
	"slices"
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

// Messages send users to this form, so it must have no difference, whatever else the server has.
func TestMounted_theFormInTheManualHasNoDifference(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../website/content/docs/nginx.md")
	_, section, _ := strings.Cut(string(manual), "## An application below a path\n")
	_, form, found := strings.Cut(section, "```nginx\n")
	if err != nil || !found {
		t.Fatalf("the manual lacks the form: %v", err)
	}
	form, _, _ = strings.Cut(form, "```")
	const otherApplication = `index index.php; location / { try_files $uri $uri/ /index.php?$args; } location ~ \.php$ { ` + runPHP + " }"
	wantVerdicts(t, map[string]verdict{
		form: same,
		strings.Replace(form, "location /app/", "location ^~ /app/", 1) + `location ~ \.css$ { expires 1h; }`: same,
		form + otherApplication:                                 same,
		form + `location ~ /\.(?!well-known) { deny all; }`:     same,
		strings.Replace(form, `storage/`, `(?!index\.php$)`, 1): same,
	}, "/app", "/app/", "/app/page?a=1", "/app/a.css", "/app/index.php", "/app/b/", "/app/b/c.php", "/app/storage/a.php", "/app/.env", "/apple")
}

func TestMounted_aPathThatContinuesThePrefixIsReported(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const site = `index index.php index.html; location /app { alias /srv/app; try_files $uri $uri/ @app; location ~ \.php$ { ` + runPHP +
		" fastcgi_param SCRIPT_FILENAME $request_filename; } } location @app { rewrite /app/(.*)$ /app/index.php last; }"
	r := compareWithPaths(t, site, "/app/", "/app/page", "/app/a.css", "/apple/", "/apple/app/a")
	if r.Verdict != reported || !slices.ContainsFunc(r.Messages, aboutSiblings.MatchString) {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestMounted_aFallbackOutsideTheAliasKeepsTheFrontPage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = `location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; } }"
	r := compareWithPaths(t, "index index.php; location /app/ { alias /opt/app/; try_files $uri $uri/ /index.html; "+scripts, "/app/", "/app/page")
	if r.Verdict != reported || len(r.Messages) != 1 || !strings.Contains(r.Messages[0], "a missing file gets 404") || strings.Contains(r.Output, `root = "/"`) {
		t.Errorf("%s\n%s", r, r.Output)
	}
	// nginx removes the prefix, so this fallback is the source of /index.php, which is never sent.
	r = compareWithPaths(t, "index index.php; location /app { alias /opt/app; try_files $uri $uri/ /app/index.php?$args; "+scripts, "/app/", "/app/page")
	if r.Verdict != same || !strings.Contains(r.Output, "the alias removes /app") || strings.Contains(r.Output, `root = "/"`) {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestMounted_theFrontPageMayHaveAFixedScriptName(t *testing.T) {
	t.Parallel()
	site := `index index.php; location /app { alias /srv/app; try_files $uri $uri/ /app/app/index.php?$args; location ~ ^/app(/.+\.php)$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME /srv/app$1; } }"
	wantVerdicts(t, map[string]verdict{site: same}, "/app/", "/app/page", "/app/b/", "/app/b/c.php")
}

func TestMounted_aFallbackThatIsLeftOutKeepsItsRules(t *testing.T) {
	t.Parallel()
	const scripts = `location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; }"
	const closed = "index index.php; location / { allow 10.0.0.1; deny all; " + scripts + " }\n"
	wantVerdicts(t, map[string]verdict{
		closed + "location /app/ { alias /opt/app/; try_files $uri $uri/ /index.html; " + scripts + " }": reported,
		closed + "location /app/ { alias /opt/app/; try_files $uri $uri/ /index.php; " + scripts + " }":  reported,
		closed + `location /app/ { root /opt; location ~ \.php(/|$) { if (!-f $request_filename) { rewrite ^ /index.php last; } ` +
			`fastcgi_split_path_info ^(.+\.php)(/.*)$; ` + runPHP + " } }": reported,
	}, "/app/", "/app/index.php", "/app/index.php/info")
}
