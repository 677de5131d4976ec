package convert

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

// Applications publish the forms in this file, which the generator writes rarely or never.

func compareWithPaths(t *testing.T, site string, paths ...string) result {
	t.Helper()
	var probes []probe
	for _, path := range paths {
		probes = append(probes, probe{Target: path})
	}
	return compare(t, trial{Site: []byte("server { listen 80; root /srv/shop; " + site + " }"), Probes: probes})
}

// wantMessage compares sites that may differ. The converter has to say so, in a message with this text.
func wantMessage(t *testing.T, text string, sites []string, paths ...string) {
	t.Helper()
	needtest.Namespaces(t)
	for _, site := range sites {
		r := compareWithPaths(t, strings.ReplaceAll(site, "PHP", runPHP), paths...)
		if r.Verdict != same && r.Verdict != reported || !strings.Contains(strings.Join(r.Messages, "\n"), text) {
			t.Errorf("%s: want %q, got %s\n%s", site, text, r, r.Output)
		}
	}
}

func TestIdioms_anyTextIsJoinedWithAPrefix(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`location /api { root /srv/other; location ~* ^.+\.(js|css)$ { expires max; } }`,
		`location ~ ^.*\.js$ { expires 1h; if ($uri ~ ^/api) { return 403; } }`,
	} {
		if r := compareWithPaths(t, site, "/api/a.js", "/api/a.JS", "/api.js", "/a.js", "/api/a.txt"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_theExpressionForScriptsMayNameOtherDots(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, paths := range []string{`/lib\.local/.*\.php(/|$)`, `\.api\.php$`, `^/\w+/v1\.0/.*\.php$`, `(\.php|\.api\.pl)$`, `(\.api\.php|\.pl)$`} {
		site := "location ~ " + paths + " { fastcgi_split_path_info ^(.+?\\.php)(/.*)$; fastcgi_param PATH_INFO $fastcgi_path_info; " + runPHP + " }"
		if r := compareWithPaths(t, site, "/a/lib.local/a.php", "/a/b.api.php", "/a/b.api.pl", "/a/v1.0/b.php", "/a/b.php"); r.Verdict != same {
			t.Errorf("%s: %s\n%s", site, r, r.Output)
		}
	}
	wantVerdicts(t, map[string]verdict{`location ~ /lib\.local/.*\.(php|pl)$ { ` + runPHP + " }": reported}, "/a/lib.local/a.pl")
}

func TestIdioms_aRefusalAfterTwoTestsHoldsForPathInfo(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, lines := range []string{
		"if (-e $request_filename) { break; } try_files $uri =403;",
		"if (-e $request_filename) { break; } try_files $uri =403; " + login,
		"try_files $uri $uri/ @last;",
		"try_files $uri $uri/ @page;",
	} {
		site := "index index.php; location /a/ { " + lines + " } location @last { try_files $uri =403; } location @page { try_files $uri.html =403; }" + toScripts
		if r := compareWithPaths(t, site, "/a/", "/a/b.txt", "/a/index.php", "/a/index.php/b"); r.Verdict != same {
			t.Errorf("%s: %s\n%s", lines, r, r.Output)
		}
	}
}

func TestIdioms_aRewriteToAMissingFileGetsTheErrorPage(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		`error_page 404 /404.html; rewrite ^/old /new/page last;`:                                                             same,
		`error_page 404 /404.html; location /old { rewrite ^ /new/page break; }`:                                              same,
		`location /old { error_page 404 /private/404.html; rewrite ^ /new/page break; } location /private/ { ` + login + " }": reported,
	}, "/old")
}

func TestIdioms_anIndexThatNginxDoesNotRunStaysIdle(t *testing.T) {
	t.Parallel()
	const runOther = runPHP + " fastcgi_param SCRIPT_FILENAME /srv/shop/app/index.php;"
	const admin = ` location ~ ^/admin/.*\.php$ { allow 10.0.0.0/8; deny all; ` + runPHP + " }"
	sites := map[string]verdict{}
	for _, lines := range []string{"rewrite ^ /admin/app.php last;", "rewrite ^ /admin/app.php last; " + login, login + runOther, login, login + " proxy_pass http://127.0.0.1:3000;"} {
		sites["index index.php; location = /index.php { "+lines+" }"+admin+toScripts] = reported
	}
	sites["index index.php; location = /docs/ { } location = /docs/index.php { "+runOther+" }"] = reported
	wantVerdicts(t, sites, "/", "/index.php", "/docs/", "/docs/index.php")
}

// The message is about files that only the other root has. The rig makes none.
func TestIdioms_anIndexRunsDespiteAFallbackInAnotherRoot(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "index index.php; location /docs/ { try_files $uri $uri/ @last; } location @last { root /srv/other; try_files $uri =403; }" + toScripts
	r := compareWithPaths(t, site, "/", "/index.php", "/docs/", "/docs/index.php")
	if r.Verdict != same || len(r.Messages) != 1 || !strings.Contains(r.Messages[0], "/srv/other/ is outside") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aScriptBelowTheRootGetsItsDirectory(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location /admin { try_files $uri /admin/index.php?$args; } location ~ \.php$ { ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/admin", "/admin/", "/admin/a"); r.Verdict != same || len(r.Messages) > 0 {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aFixedScriptKeepsItsPathInfo(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const (
		run   = "include fastcgi_params; fastcgi_param SCRIPT_FILENAME /srv/shop/index.php; fastcgi_pass 127.0.0.1:9000;"
		split = `fastcgi_split_path_info ^(.+\.php)(/.*)$; fastcgi_param PATH_INFO $fastcgi_path_info; `
	)
	for site, want := range map[string]verdict{
		`location ~ ^/index\.php(/|$) { ` + split + run + " }":                                                              same,
		`location ~ ^/app/index\.php(/|$) { ` + split + run + " }":                                                          reported,
		`location ~ ^/index\.php(.*)$ { ` + run + " }":                                                                      reported,
		`location /app/ { fastcgi_split_path_info ^(/app)(/.*)$; fastcgi_param PATH_INFO $fastcgi_path_info; ` + run + " }": reported,
	} {
		if r := compareWithPaths(t, site, "/index.php", "/index.php/a", "/app/index.php/a", "/app/a"); r.Verdict != want {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_scriptsRunInUnusualPlaces(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = `location ~ [^/]\.php(/|$) { fastcgi_split_path_info ^(.+?\.php)(/.*)$; ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; }"
	for _, site := range []string{
		`index index.php; location / { try_files $uri $uri/ /index.php$is_args$args; } ` + scripts,
		`location /rss { ` + scripts + " }",
		`location /rss { alias /srv/rss; } ` + scripts,
		`location /rss { alias /srv/rss; try_files $uri =404; } ` + scripts,
		`location /a.txt { alias /srv/other/b.txt; } ` + scripts,
	} {
		r := compareWithPaths(t, site, "/.well-known/", "/.well-known/a/b.php", "/a.txt", "/rss", "/rss/a.txt", "/rss.php", "/rss/a.php", "/rss/a.php/b", "/rssa/b.php", "/rss/.php")
		if r.Verdict != same {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_anIndexRunsInItsOwnRoot(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = `location ~ \.php$ { ` + runPHP + " fastcgi_param SCRIPT_FILENAME $request_filename; }"
	site := `index index.php; location /rss/ { alias /srv/rss/; try_files $uri $uri/ /index.php; ` + scripts + " } " + scripts
	if r := compareWithPaths(t, site, "/rss/", "/rss/a"); r.Verdict != reported || strings.Contains(r.Output, `DOCUMENT_ROOT = "/srv/shop"`) {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aFixedNewPathNeedNotBeAFile(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for jump, want := range map[string]verdict{"rewrite ^ $to/page last;": same, "try_files $uri $to/page;": same, "rewrite ^ /$to/page last;": reported} {
		site := `set $to /new; location = /old { ` + jump + ` } location / { if (!-e $request_filename) { rewrite ^(.*)$ /index.php$1 last; } }
			location ~ \.php(/|$) { fastcgi_split_path_info ^(.+?\.php)(/.*)$; fastcgi_param PATH_INFO $fastcgi_path_info; ` + runPHP + " }"
		if r := compareWithPaths(t, site, "/old", "/index.php"); r.Verdict != want {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aFixedNewPathMayReachTheApplication(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const pass = "proxy_pass " + application1 + ";"
	for _, lines := range []string{"try_files $uri @app;", "error_page 404 = @app;", "try_files $uri =404; error_page 404 = @app;", "if (!-f $request_filename) { " + pass + " }"} {
		site := `set $to /new; location = /old { rewrite ^ $to/page last; } location / { ` + lines + " } location @app { " + pass + " }"
		if r := compareWithPaths(t, site, "/old"); r.Verdict != same {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_otherValuesOfVariablesAreReported(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`set $path_info ""; if ($request_uri ~ "^/api(/[^?]+)") { set $path_info $1; } location /api/ { try_files $uri /index.php; } ` +
			`location ~ \.php$ { fastcgi_param PATH_INFO $path_info; ` + runPHP + " }",
		`rewrite ^/api/(.*)$ /v2/$1/all permanent;`,
		`location ~ (\.php|/)$ { fastcgi_index index.php; ` + runPHP + " }",
		`location /api/ { rewrite ^ /index.php/$is_args$args; } location /index.php { ` + runPHP + " }",
		"location /api/ { " + runPHP + " fastcgi_param SCRIPT_FILENAME $document_root/index.php; fastcgi_param SCRIPT_NAME /api; }",
		"location / { " + runPHP + " fastcgi_param SCRIPT_FILENAME $document_root/index.php; fastcgi_param SCRIPT_NAME /index.php; }",
	} {
		if r := compareWithPaths(t, site, "/api/tickets", "/api/tickets?a=1", "/api/", "/", "/index.php"); r.Verdict != reported {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

// The FastCGI server refuses a file that is no script, so nobody gets it.
func TestIdioms_aLocationForScriptsSendsNoFile(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, location := range []string{"/admin/", "~ ^/admin/", `~ \.php`} {
		for _, rest := range []string{"/index.php", "/index.php?$args", "/admin/missing.php?$args", "/index.php =404"} {
			site := "location " + location + " { try_files $uri " + rest + "; " + runPHP + " }\nlocation = /index.php { " + runPHP + " }"
			if r := compareWithPaths(t, site, "/admin/a.txt", "/admin/a.php", "/admin/a.php_old", "/admin/missing.php", "/index.php"); r.Verdict > reported {
				t.Errorf("%s\n%s\n%s", site, r, r.Output)
			}
		}
	}
}

func TestIdioms_aCandidateIsSentOrRunAsItsLocationSays(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, locations := range [][]string{
		{"/admin/ { try_files $uri @next; PHP }", "@next { try_files /cache$uri /index.php; }"},
		{"/admin/ { try_files $uri @next; PHP }", "@next { expires 1h; }"},
		{"/admin/ { try_files /cache$uri @next; }", "@next { try_files $uri /index.php; PHP }"},
		{"/admin/ { try_files $uri @next; }", "@next { try_files $uri /index.php; PHP }"},
		{"/admin/ { try_files $uri /admin/b.txt; PHP }"},
		{"= /admin/a.php { try_files $uri /index.php; PHP }"},
		{`~* \.php { try_files $uri /index.php; PHP }`},
		{`~ \.(php|inc)$ { try_files $uri /index.php; PHP }`},
	} {
		site := strings.ReplaceAll("location = /index.php { PHP }\nlocation "+strings.Join(locations, "\nlocation "), "PHP", runPHP)
		r := compareWithPaths(t, site, "/admin/a.txt", "/admin/a.php", "/cache/admin/a.php", "/index.php")
		runsCache := slices.ContainsFunc(r.Examples, func(e string) bool { return strings.Contains(e, `SCRIPT_FILENAME "/srv/shop/cache/`) })
		if r.Verdict > reported || runsCache || strings.Contains(r.Output, "are left out") {
			t.Errorf("%s\n%s", site, r)
		}
	}
}

func TestIdioms_scriptsThatNoPatternSetsApartRunOnlyWithoutAFallback(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, rest := range []string{"", "try_files $uri /index.php;"} {
		site := "if (-f $request_filename) { break; }\nlocation = /index.php { " + runPHP + " }\nlocation ~ ^/update.php { " + rest + runPHP + " }"
		r := compareWithPaths(t, site, "/update.php", "/update.php.txt")
		losesScript := slices.ContainsFunc(r.Examples, func(e string) bool { return strings.Contains(e, `SCRIPT_FILENAME "/srv/shop/update.php"`) })
		if r.Verdict > reported || losesScript && rest == "" || slices.Contains(r.Denied, "/update.php") != (rest != "") {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_otherCandidatesBesideScriptsAreDenied(t *testing.T) {
	t.Parallel()
	wantMessage(t, "requests are denied", []string{
		"location / { try_files $uri $uri.php =404; PHP }",
		`location ~ ^/(\w+)/ { try_files $uri /$1/index.php; PHP }`,
	}, "/a/b", "/a/b.php", "/a/index.php")
}

func TestIdioms_aReplacedStatusIsReported(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "error_page 404 =200 /none; location /a { return 404; } location = /none { return 204; }"
	if r := compareWithPaths(t, site, "/a"); r.Verdict != reported || !strings.Contains(r.String(), "keeps its own status") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aBanOnDotFilesKeepsItsErrorPage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, pattern := range []string{`/\.`, `/\.(?!well-known)`} {
		site := "error_page 403 =404 /404.html; location ~ " + pattern + " { deny all; }"
		if r := compareWithPaths(t, site, "/.git/a", "/.well-known/.a"); r.Verdict != same {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aRefusedFallbackRunsNoScript(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, rule := range []string{"deny all;", "return 404;", "return 410;", "if ($arg_a) { return 403; }"} {
		site := "index index.php; location ^~ /app/ { try_files $uri /index.php$is_args$args; " + runPHP + ` } location ~ \.php$ { ` + rule + runPHP + " }"
		if r := compareWithPaths(t, site, "/app/", "/app/?a=1", "/app/b", "/app/b/", "/app/a.php", "/app/a.php/b", "/app/a.php/b?a=1", "/app/a.php/b.php"); r.Verdict > reported {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aRejectingFallbackKeepsTheScriptsRunning(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		"location /app/ { if (!-e $request_filename) { return 404; } PHP }",
		"location /app/ { fastcgi_index index.php; try_files $fastcgi_script_name =403; PHP }",
		`location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$; try_files $fastcgi_script_name =403; PHP }`,
		`location / { try_files $uri /index.php$uri; } location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$; try_files $fastcgi_script_name =404; PHP }`,
		`location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$; set $s $fastcgi_script_name; try_files $s =403; PHP }`,
		`location / { try_files $uri $uri/ /index.php?$args; } location ~ \.php$ { fastcgi_index index.php; try_files $fastcgi_script_name =403; PHP }`,
		`location / { try_files $uri /index.php/x; } location ~ \.php { try_files $uri =404; PHP }`,
	} {
		r := compareWithPaths(t, strings.ReplaceAll(site, "PHP", runPHP), "/app/", "/app/a.php", "/app/a.php/b", "/app/a.php/b.php", "/index.php/b")
		if r.Verdict != same {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aFallbackThatRejectsPathInfoIsDenied(t *testing.T) {
	t.Parallel()
	wantMessage(t, "requests are denied", []string{
		`location ~ [^/]\.php(/|$) { try_files $uri =403; PHP }`,
		`error_page 404 = @none; location @none { return 404; } location ~ [^/]\.php(/|$) { try_files $uri =404; PHP }`,
		`location ~ ^/app/.+\.php$ { try_files $uri =403; PHP } location ~ \.php(/|$) { PHP }`,
		`location ~ ^/app/.+\.php$ { if (!-f $request_filename) { return 403; } PHP } location ~ \.php(/|$) { PHP }`,
		"location /app/ { if (!-f $request_filename) { return 403; } PHP }",
		"location /app/ { try_files $uri $uri/ =403; PHP }",
		"location /app/ { " + login + " try_files $uri =403; PHP }",
		"location /app/ { try_files $uri.php =403; PHP }",
		`location /app/ { rewrite ^ /admin.php$uri last; } location ~ ^/admin\.php { ` + login + " try_files $uri /index.php?$args; PHP } location = /index.php { PHP }",
		`location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$; if (!-f $document_root$fastcgi_script_name) { return 404; } try_files $uri =403; PHP }`,
		`location ~ \.php { fastcgi_split_path_info ^(.+?\.php)(/.*)$; if (!-f $document_root$fastcgi_script_name) { return 404; } try_files $uri /index.php =403; PHP }`,
		"index index.php; location /app/ { if (!-f $request_filename) { return 404; } PHP }",
	}, "/app/", "/app/a.php", "/app/a.php/b", "/app/a.php/b.php", "/index.php/b")
}

func TestIdioms_aRefusalOfPathInfoAlsoHoldsWithAFinalSlash(t *testing.T) {
	t.Parallel()
	wantMessage(t, "such as /a.php/b.php", []string{
		`location /app/ { alias /srv/app/; try_files $uri /index.php?$args; } location ~ \.php$ { try_files $uri =403; PHP }`,
		`error_page 502 /50x.html; location ~ \.php$ { try_files $uri =403; PHP }`,
		`location ~ \.php { try_files ${uri} =403; PHP }`,
		`location ~ \.php { try_files $fastcgi_script_name =403; PHP }`,
		`location / { try_files $uri /index.php$uri; } location ~ \.php { try_files $uri =403; PHP }`,
		`location / { rewrite ^/(.*)$ /index.php/$1 last; } location ~ \.php { if (!-f $request_filename) { return 403; } PHP }`,
		`location ~ \.php { fastcgi_split_path_info ^(.+\.php)(/.+)$; try_files $fastcgi_script_name =403; PHP }`,
		`index index.php; error_page 403 =404 /404.html; location ~ \.php$ { try_files $uri =403; PHP }`,
	}, "/app/", "/app/a.php", "/app/a.php/b", "/app/a.php/b.php", "/index.php/b")
}

func TestIdioms_rulesWithinALocationHoldForANewPath(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, inner := range []string{"location /shop/admin { deny all; }", "location /shop/admin { try_files $uri =403; }"} {
		site := "location / { try_files $uri /index.php; }\nlocation ~ \\.php$ { " + runPHP + " }\n" +
			"location ^~ /old/ { rewrite ^/old/([a-z./]+)$ /$1 last; }\nlocation /shop/ { expires 1h;\n" + inner + " }"
		if r := compareWithPaths(t, site, "/old/shop/admin", "/old/shop/admin/page"); r.Verdict != reported {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_whatAMissingScriptCostsIsReported(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for site, message := range map[string]string{
		"error_page 403 = @in; location @in { return 302 /in; } location /app/ { try_files $uri =403; PHP }":             "404 instead of 302",
		"location /app/ { try_files $uri $uri/ =403; fastcgi_index index.php; PHP }":                                     "its fastcgi_index",
		"location /app/ { try_files $uri $uri/ /index.php; fastcgi_index index.php; PHP } location = /index.php { PHP }": "its fastcgi_index",
	} {
		r := compareWithPaths(t, "index index.php; "+strings.ReplaceAll(site, "PHP", runPHP), "/app/", "/app/a.php", "/app/a.php/b")
		if r.Verdict != reported || !strings.Contains(r.String(), message) {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_theErrorOfAFallbackLacksItsHeaders(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "server { listen 80; root /srv/shop; add_header X-A a always; location /spa/ { try_files $uri /index.html; add_header X-B b; } }"
	r := compare(t, trial{Site: []byte(site), Probes: []probe{{Method: "POST", Target: "/spa/a"}}})
	if r.Verdict != reported || !strings.Contains(r.String(), "a POST lacks X-A") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aVariableMakesNoCandidateADirectory(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`location /a/ { set $name ""; try_files /store/$name =404; }`,
		"location /a/ { set $dir /store/; try_files $dir /index.html; }",
		"location /a/ { rewrite ^ /store/ last; } location /store/ { try_files $uri =404; }",
	} {
		if r := compareWithPaths(t, site, "/a/b", "/store/"); r.Verdict != same || strings.Contains(r.Output, `["/store/"`) {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aBorrowedPageKeepsASharedHeader(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "index index.php index.html; location /spa/ { try_files $uri $uri/ /index.html; } location / { add_header X-A a always; try_files $uri $uri/ =404; } " +
		`location ~ \.php$ { add_header X-A a always; ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/spa/a", "/index.html"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aBorrowedPageKeepsItsLifetime(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "expires 1h; location /spa/ { try_files $uri /index.html; } location / { if (!-e $request_filename) { rewrite ^ /index.php last; } } " +
		"location /api/ { proxy_pass " + application1 + `; } location ~ \.php$ { ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/spa/a", "/index.html"); r.Verdict > reported {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aFixedScriptMeetsTheLocationForItsPath(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, other := range []string{"add_header X-Frame-Options DENY; PHP", "expires 1h; PHP", "expires 1h;", "deny all;", "return 404;", "internal; PHP", login + " PHP", "allow 10.0.0.0/8; deny all; PHP"} {
		site := strings.ReplaceAll("location /app/ { PHP fastcgi_param SCRIPT_FILENAME $document_root/app/index.php; }\n"+`location ~ \.php$ { `+other+" }", "PHP", runPHP)
		if r := compareWithPaths(t, site, "/app/", "/app/a", "/app/index.php"); r.Verdict > reported {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

// The path of the inner location cannot occur, so a denial in its name would hide that the outer one is closed.
func TestIdioms_aDenialNamesTheLocationThatItCloses(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `if ($uri !~* /metrics\.txt$) { return 302 /in; }
		location "/old files/" { allow 10.0.0.0/8; deny all;
			location ~* ^/new/.*\.json$ { }
		}`
	if r := compareWithPaths(t, site, "/old%20files/a", "/new/a.json"); r.Verdict > reported {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

// A script that is listed by its name is taken to exist, so it would keep the request from the fallback.
func TestIdioms_aNewPathNeedNotHaveAnIndex(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `index index.php index.html; rewrite /old$ /new/page last; location / { try_files $uri $uri/ /index.php?$args; } location ~ \.php$ { ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/old", "/a/old"); r.Verdict != same || strings.Contains(r.Output, "/new/page/index.php") {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aScriptBehindAnAliasKeepsItsPrefix(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location /app/ { alias /srv/app/; location ~ ^/app/run\.php(/|$) { fastcgi_split_path_info ^(.+\.php)(/.*)$; ` + runPHP +
		" fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_param PATH_INFO $fastcgi_path_info; } }"
	if r := compareWithPaths(t, site, "/app/run.php", "/app/run.php/", "/app/run.php/a"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aCaptureFromTheBeginningHasItsSlash(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, rewrite := range []string{`(.+)/$ $1`, `(.*)/index\.html$ $1/`, `^(.+)\.\d+\.js$ $1.js`} {
		site := "location / { rewrite " + rewrite + " break; proxy_pass " + application1 + "; }"
		if r := compareWithPaths(t, site, "/a/", "/a/index.html", "/a/b.1.js"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aVariableNamesTheFallback(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := "set $to @read; if ($request_method != GET) { set $to @write; } location / { try_files $uri $to; } " +
		"location @read { proxy_pass " + application1 + "; } location @write { proxy_pass " + application2 + "; }"
	if r := compareWithPaths(t, site, "/a", "/a.txt"); r.Verdict != same || len(r.Messages) > 0 {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aCutMayBeginAnywhere(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		"location / { rewrite /api(.*) $1 break; proxy_pass " + application1 + "; }\nlocation /api/admin { deny all; }",
		"location / { rewrite ([^.]*[^/])$ $1/ break; proxy_pass " + application1 + "; }",
	} {
		if r := compareWithPaths(t, site, "/api/a", "/apiadmin", "/a/apiadmin", "/a", "/a/b", "/a.txt"); r.Verdict != same {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

// With a slash added, "/apiadmin" would reach the application as "/admin", without the rule for "/api/admin".
func TestIdioms_aCutPrefixOpensNoOtherWay(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const (
		pass = " proxy_pass " + application1 + "; }"
		cut  = "location /api { rewrite ^/api(.*)$ $1 break;" + pass
		rule = "\nlocation /api/admin { deny all; }"
	)
	for _, site := range []string{
		cut + rule,
		cut + " location / {" + pass,
		"auth_basic Staff; auth_basic_user_file /etc/nginx/users; " + cut,
		"location /api { rewrite /api(.*) $1 break;" + pass + rule,
		"location ~ ^/api { rewrite ^/api(.*) $1 break;" + pass,
		"location /api { rewrite ^/api(?<rest>.+) $rest; break;" + pass + rule,
		"location /api { set $app " + application1 + "; rewrite ^/api(.*)$ $1 break; proxy_pass $app; }" + rule,
		"location /api { rewrite ^/(api)[0-9]*(.*) $2 break;" + pass + rule,
		cut + "\nlocation /api/admin { auth_basic Staff; auth_basic_user_file /etc/nginx/users; rewrite ^/api(.*)$ $1 break;" + pass,
	} {
		r := compareWithPaths(t, site, "/api", "/api/", "/api/admin", "/apiadmin", "/api/api", "/api/api-docs", "/api12/a", "/api12admin")
		if r.Verdict != same {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aCutPrefixOpensNoOtherWayToAScript(t *testing.T) {
	t.Parallel()
	const rule = "\nlocation /api/ab { deny all; }"
	wantVerdicts(t, map[string]verdict{
		`location ~ ^/api(.*\.php)$ { ` + runPHP + "\nfastcgi_param SCRIPT_FILENAME $document_root$1; }" + rule: reported,
	}, "/api/ab.html", "/apiab.html", "/api/cd.html", "/ab.php", "/cd.php", "/api/cd.php")
	wantMessage(t, "requests are denied", []string{
		`location /api { rewrite ^/api(.*)\.html$ $1.php break; ` + runPHP + " }" + rule,
		`location ~ ^/api/(.*\.php)$ { try_files $1 =404; ` + runPHP + " }",
	}, "/api/ab.html", "/apiab.html", "/api/cd.html", "/ab.php", "/cd.php", "/api/cd.php")
}

func TestIdioms_anExpressionMayBeginWithTheSlashOfAPrefix(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		`location ^~ "/old files/" { expires 1h; location ~ /a\.sql$ { return 410; } }`:  same,
		`location ^~ "/old files/" { expires 1h; location ~* /a\.sql$ { return 410; } }`: same,
	}, "/a.sql", "/old%20files/a.sql", "/old%20files/b/A.sql", "/old%20files/ba.sql")
}

func TestIdioms_aFallbackKeepsItsCacheControlBesideScripts(t *testing.T) {
	t.Parallel()
	const site = "expires -1; index index.php;\nlocation /app/ { try_files $uri $uri/ /index.html; }\n" +
		"location ~ \\.php$ { expires 1h; " + runPHP + " }\n" +
		"location ~ \\.json$ { }\nlocation /a/ { try_files $uri =404; }\nlocation /b/ { root /srv/b; try_files $uri =404; }\nlocation /c/ { root /srv/c; try_files $uri =404; }"
	wantVerdicts(t, map[string]verdict{site: same}, "/app/", "/app/a")
}

func TestIdioms_aTestOfTheScriptHoldsWhereNoPatternFindsScripts(t *testing.T) {
	t.Parallel()
	const site = "index index.php; rewrite '/\\.(?!well-known)' /new/page permanent;\n" +
		`location ~ (\.php|/)$ { if (!-f $document_root$fastcgi_script_name) { return 404; } ` + runPHP + " }"
	wantVerdicts(t, map[string]verdict{site: reported}, "/.well-known/a/", "/.well-known/a/index.php")
}

func TestIdioms_aNegatedTestFillsTheCaptures(t *testing.T) {
	t.Parallel()
	const page = "\nreturn 301 /moved/$1; }"
	wantVerdicts(t, map[string]verdict{
		`location ~ ^/a/(.*)$ { if ($request_method !~ ^(GET|HEAD)$) { return 405; }` + page:  reported,
		`location ~ ^/a/(.*)$ { if ($uri !~ (b)) { return 403; }` + page:                      reported,
		`if ($request_method !~ ^(GET|HEAD)$) { return 405; } location ~ ^/a/(\w+)$ {` + page: same,
	}, "/a/b", "/a/c")
}

func TestIdioms_aRealmMayBeEmpty(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{`auth_basic ""; auth_basic_user_file /etc/nginx/users;`: same}, "/a.txt")
}

func TestIdioms_aScriptsLoginMayHoldForARejectedRequest(t *testing.T) {
	t.Parallel()
	const site = "auth_basic Staff; auth_basic_user_file /etc/nginx/users;\nlocation ~ \\.php$ { " + runPHP + " }\n" +
		"location ^~ /app/ { auth_basic off; try_files $uri $uri/ =403; " + runPHP + " }"
	wantVerdicts(t, map[string]verdict{site: reported}, "/app/a", "/app/a.php")
}

func TestIdioms_aRootsOwnSlashBeginsACapture(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{
		"set $dir /srv/app/;\nlocation ~ ^/app/(.*)$ { root $dir; try_files $1 /index.php; }\nlocation = /index.php { " + runPHP + " }": same,
	}, "/app/a.txt")
}

func TestIdioms_aProxyPassWithAnEmptyCaptureIsForwarded(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, path := range []string{`^/api(.*)$`, `^/api(/.*)?$`, `^/api\d?(/.*)?$`} {
		r := compareWithPaths(t, "location ~ "+path+" { proxy_pass "+application1+"$1$is_args$args; }", "/api", "/api?a=1", "/api/a", "/apia")
		isRejected := func(example string) bool {
			return strings.Contains(example, "nginx:  200") && !strings.Contains(example, "rondel: 200")
		}
		if r.Verdict != reported || slices.ContainsFunc(r.Examples, isRejected) {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aVariableThatIsNotSetIsEmpty(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		"if ($args ~ ver=) { set $cache max-age=60; } add_header Cache-Control $cache; location / { try_files $uri =404; }",
		"location /a/ { set $room a; proxy_set_header X-Room $room; proxy_pass " + application1 + "; } location / { proxy_set_header X-Room r$room; proxy_pass " + application1 + "; }",
		"location /a/ { set $room a; return 204; } location ~ \\.php$ { " + runPHP + " fastcgi_param ROOM r$room; }",
	} {
		if r := compareWithPaths(t, site, "/a.txt", "/a.txt?ver=1", "/a/b", "/a.php"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aRewriteThatIsLeftOutOpensNoFile(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		"location / { if ($arg_key != a) { return 403; } } location ^~ /old/ { rewrite ^/old/(?<!x)(.*)$ /$1 break; }",
		`if ($uri ~ (?<!x)/old/) { rewrite ^/old(/.*)$ $1 last; } location / { try_files $uri $uri/ $uri.php; } location ~ \.php$ { deny all; }`,
		`location ~ ^/old/(?<!x) { rewrite ^/old(/.*)$ $1 last; } location / { try_files $uri $uri/ $uri.php; } location ~ \.php$ { deny all; }`,
	} {
		if r := compareWithPaths(t, site, "/old/", "/old/a", "/old/a.txt"); r.Verdict != reported {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aLoginComesBeforeTheRefusalOfAFallback(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := login + ` index index.php; location / { try_files $uri $uri/ /denied; } location = /denied { return 403; } location ~ \.php$ { ` + runPHP + " }"
	if r := compareWithPaths(t, site, "/a.php", "/a.php/", "/a.php/b"); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_theseNeedNoMessage(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const script = ` { fastcgi_split_path_info ^(.+?\.php)(/.*)$; if (!-f $document_root$fastcgi_script_name) { return 404; } ` + runPHP + " }"
	for _, site := range []string{
		`if (!-e $request_filename) { rewrite ^/en/(\w+)\.css$ /a.css last; } location ~ _temp_/ { deny all; } location ~ [^/]\.php(/|$)` + script,
		`index index.php; location ~ ^/(index|js/index)\.php$ { ` + runPHP + ` } location ~ \.php$ { deny all; }`,
		`location ~ \.js\.gzip$ { types { text/x-script gzip; } }`,
		"location /js/ { auth_request /check; } location = /check { internal; try_files /dev/null @login; } location @login { proxy_pass http://127.0.0.1:4180; }",
	} {
		if r := compareWithPaths(t, site, "/js/", "/js/a/", "/js/index.php", "/index.php/a", "/a.js.gzip", "/en/b.css"); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aTestOfAFileOpensNothingInSilence(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const scripts = "\nlocation ~ (\\.php|/)$ { if (!-f $request_filename) { return 404; } " + runPHP
	for _, site := range []string{
		"if (!-e $request_filename) { rewrite ^ http://old.test$uri redirect; }\ntry_files $uri =404;",
		"if (!-e $request_filename) { rewrite ^ /index.php last; }" + scripts + " }",
		scripts + " fastcgi_index index.php; }",
		"location / { if (!-e $request_filename) { break; } if (-f $request_filename) { expires 1h; } proxy_pass " + application1 + "; }",
	} {
		if r := compareWithPaths(t, site, "/", "/a/", "/a/index.php", "/a.txt"); r.Verdict != same && r.Verdict != reported {
			t.Errorf("%s\n%s\n%s", site, r, r.Output)
		}
	}
}

func TestIdioms_aRewriteIsKeptBesideIndexesAndDotFiles(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, site := range []string{
		`location / { rewrite ^/api/rest /api.html last; }`,
		`location / { rewrite ^/user/([a-z.-]+)/feed$ /feed.html last; } location ~ /\.(?!well-known).* { deny all; }`,
	} {
		r := compareWithPaths(t, site, "/api/", "/api/rest", "/api/rests/", "/user/a/feed", "/user/.well-known/feed", "/user/.a/feed", "/.well-known/a")
		if r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aFileIsSentIfOnlyDirectoriesFailTheSecondTest(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `location /up/ { if (!-e $request_filename) { return 404; } try_files $uri =404; }`
	if r := compareWithPaths(t, site, "/up/a.txt", "/up/", "/up/b", "/up/b/"); r.Verdict != same || len(r.Messages) > 0 {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_commonConditionsAreTranslated(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	probes := []probe{{Target: "/a.png"}, {Target: "/a.png", From: "10.1.2.3/32"}, {Target: "/a.png", From: "10.1.2.30/32"}}
	for _, header := range []string{"Referer: ", "Referer: https://shop.test/", "Referer: https://a.test/", "Origin: https://a.test", "Origin: https://b.test", "Origin: https://c.test"} {
		probes = append(probes, probe{Target: "/a.png", Header: header}, probe{Target: "/b/a.png", Header: header})
	}
	for _, lines := range []string{
		`if ($remote_addr = 10.1.2.3) { return 403; }`,
		`set $down on; if ($remote_addr ~ ^10\.1\.2\.3$) { set $down off; } if ($down = on) { return 503; }`,
		`location ~ \.png$ { valid_referers none blocked server_names; if ($invalid_referer) { return 403; } }`,
		`valid_referers none blocked server_names; if ($invalid_referer = 2) { return 403; } location /b/ { valid_referers none blocked a.test; if ($invalid_referer) { return 403; } }`,
		`valid_referers ~a\.test; location /b/ { valid_referers none blocked server_names; if ($invalid_referer) { return 403; } }`,
		`valid_referers a.test none blocked; if ($http_origin) { set $invalid_referer 1; } if ($invalid_referer) { return 403; }`,
		`valid_referers none blocked server_names ~^(www\.)?(a|b)\.test; if ($invalid_referer) { return 403; }`,
		`valid_referers none server_names; if ($invalid_referer) { return 403; }`,
		`valid_referers blocked server_names; if ($invalid_referer) { return 403; }`,
		`add_header Access-Control-Allow-Origin $cors always;`,
		`location /b/ { add_header Access-Control-Allow-Origin $cors always; if ($request_method = GET) { return 204; } }`,
		`location / { try_files $uri @page; } location @page { rewrite ^ /a.png last; }`,
		`add_header Access-Control-Allow-Origin $http_origin always; add_header Link "<https://$host$request_uri>";`,
		`add_header Access-Control-Allow-Origin $friend; location /b/ { proxy_pass http://127.0.0.1:3001; proxy_set_header X-From $http_referer; }`,
		`if ($realm != off) { return 503; }`,
		`location /b/ { auth_basic $realm; auth_basic_user_file /etc/nginx/users; }`,
		`if ($spam) { return 444; }`,
		`add_header X-Id $request_id; location /b/ { proxy_pass http://127.0.0.1:3001; proxy_set_header X-Id $request_id; }`,
		`if ($server_protocol ~* "HTTP/1.0") { return 444; } location /b/ { if ($server_protocol = HTTP/1.1) { return 403; } }`,
		`location = /b/ { expires 1h; }`,
		`location /b/ { return 302 /$realm/; }`,
		`location /b/ { return 302 //a.test/; }`,
		`add_header X-Kind $kind; location / { try_files $uri =404; }`,
	} {
		site := `map $http_origin $cors { https://a.test $http_origin; https://b.test $http_origin; }
			map $http_origin $friend { ~^https://[ab]\.test$ $http_origin; }
			map $http_referer $spam { hostnames; "~*a\.test" 1; }
			map $uri $kind { default page; ~^/b/ asset; }
			geo $realm { default Staff; 10.1.2.0/24 off; 10.1.2.30 Guests; }` + "\nserver { listen 80; server_name shop.test; root /srv/shop; " + lines + " }"
		if r := compare(t, trial{Site: []byte(site), Probes: probes}); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_aNewPathGetsNoFileThatASecondRewriteHides(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for _, second := range []string{`^/old/(.+)$ /new/$1`, `^/old(/)\1?(.*)$ /new/$2`} {
		site := `rewrite ^/older\d*/(.*)$ /old/$1 last; location /old/ { rewrite ` + second + ` last; }
			location / { try_files $uri $uri.php; } location ~ \.php$ { deny all; }`
		if r := compareWithPaths(t, site, "/older/x", "/old/x"); r.Verdict > reported {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_hostnamesLeaveTheCapturesAlone(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	site := `map $host $known { hostnames; default 0; .shop.test 1; }
		server { listen 80; server_name *.shop.test; location ~ ^/a/(\d+)$ { if ($known = 0) { return 401; } return 302 /b/$1; } }`
	if r := compare(t, trial{Site: []byte(site), Probes: []probe{{Target: "/a/1"}}}); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_aConditionTestsTheRequestLine(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	probes := []probe{{Target: "http://" + unknownHost + "/a.txt"}}
	for _, target := range []string{"/a.txt", "/a.txt?q=UNION", "/a.txt?q=%55NION", "/login", "/login/", "/a/%2e%2e/a.txt", "/caf\u00e9"} {
		probes = append(probes, probe{Target: target}, probe{Target: target, Method: "POST"})
	}
	for _, condition := range []string{
		`$request ~* (union|%2e%2e)`, `$request ~ "^[A-Z]+ https?://"`, `$request = "POST /login HTTP/1.1"`, `$request !~ "^GET /\S* HTTP/1\.1$"`, `$request ~ "/caf.. "`,
	} {
		site := "server { listen 80; if (" + condition + ") { return 403; } location / { proxy_pass " + application1 + "; } }"
		if r := compare(t, trial{Site: []byte(site), Probes: probes}); r.Verdict != same || len(r.Messages) > 0 {
			t.Errorf("%s\n%s", r, r.Output)
		}
	}
}

func TestIdioms_bareLocationsRedirectToTheirServersName(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const site = `location /app/ { if ($scheme = http) { rewrite ^ https://$server_name$request_uri? permanent; } proxy_pass ` + application1 + "; }"
	if r := compare(t, trial{Site: []byte(site)}); r.Verdict != same || len(r.Messages) > 0 {
		t.Errorf("%s\n%s", r, r.Output)
	}
}

func TestIdioms_anUnusualSplitOfThePathIsReported(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	for split, isReported := range map[string]bool{
		`^(.+?\.php)(/.*)$`:       false,
		`^(.+.php)(/.+)$`:         false,
		`(.+\.php)(/.+)`:          false,
		`^((?U).+\.php)(/?.+)$`:   true,  // nginx runs /a.php for /a.php.php
		`^(.|\.php)(/.+)$`:        false, // only a path with two slashes matches it
		`^(.+?\.php)(/.*)?$`:      false,
		`^(.+\.php[0-9]*)(/.*)$`:  false,
		`^(.+\.php)(?:/b)?(/.*)$`: true,
		`^(.+?\.php)(/.*?)`:       true,
		`^(/other)(/.*)$`:         false, // no request of the location matches it
		`^(/app)(/.*)$`:           true,
		`^/app(/.+\.php)(/.*)$`:   true,
		`^(.+\.php)/(.*)$`:        true,
		`^(.+\.php)(/[a-z]*)`:     true,
		`^(.+\.php/[a-z]+)(.*)$`:  true,
	} {
		site := `location ~ ^/app/.+\.php(/|$) { fastcgi_split_path_info "` + split + `"; fastcgi_param PATH_INFO $fastcgi_path_info; ` + runPHP + " }"
		r := compareWithPaths(t, site, "/app/a.php", "/app/a.php/b", "/app/a.php/b/c", "/a.php")
		if r.Verdict > reported || (len(r.Messages) > 0) != isReported {
			t.Errorf("%s: %s\n%s", split, r, r.Output)
		}
	}
}
