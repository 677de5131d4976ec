package convert

import (
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

const toApplication = " location / { proxy_pass " + application1 + "; }"

// wantVerdicts compares each site with nginx. One that behaves the same must have no message.
func wantVerdicts(t *testing.T, sites map[string]verdict, paths ...string) {
	t.Helper()
	needtest.Namespaces(t)
	for site, want := range sites {
		if r := compareWithPaths(t, site, paths...); r.Verdict != want || want == same && len(r.Messages) > 0 {
			t.Errorf("%s: want %q, got %s\n%s", site, want, r, r.Output)
		}
	}
}

func TestConditions_aFileClosesTheSite(t *testing.T) {
	t.Parallel()
	const ifDown = "if (-f $document_root/Down.html) "
	wantVerdicts(t, map[string]verdict{
		ifDown + "{ return 503; }" + toApplication:                                                      same,
		ifDown + "{ rewrite ^ /Down.html last; }":                                                       same,
		"location /setup/ { if (!-d /srv/new) { return 403; } }" + toApplication:                        same,
		ifDown + "{ return 503; } error_page 503 @down; location @down { rewrite ^ /Down.html break; }": reported,
	}, "/", "/a.txt", "/setup/a.txt")
}

func TestConditions_oneFileDoesNotHideAnother(t *testing.T) {
	t.Parallel()
	const app = " location @app { if (-f /srv/b) { return 503; } proxy_pass " + application1 + "; }"
	wantVerdicts(t, map[string]verdict{"if (-f /srv/a) { return 503; } location / { try_files $uri @app; }" + app: reported}, "/a.txt")
}

func TestConditions_aRedirectRemovesDoubleSlashes(t *testing.T) {
	t.Parallel()
	const ifDouble = `if ($request_uri ~ "^[^?]*//") `
	wantVerdicts(t, map[string]verdict{
		ifDouble + "{ rewrite ^ $scheme://$host$uri permanent; }":             same,
		ifDouble + "{ return 301 $scheme://$host$uri$is_args$args; }":         same,
		ifDouble + "{ rewrite ^ https://other.test$request_uri? permanent; }": same,
	}, "/a//b", "/a//b?c=//", "/a/b?c=//")
}

func TestConditions_aNewPathDoesNotGetAnIndexInSilence(t *testing.T) {
	t.Parallel()
	const filesFirst = " location / { try_files $uri @app; } location @app { proxy_pass " + application1 + "; }"
	wantVerdicts(t, map[string]verdict{
		"location /a/ { if (!-f $request_filename) { rewrite ^ /page last; } }" + filesFirst: reported,
	}, "/a/", "/a/b/", "/page/")
}

func TestConditions_aRedirectRepeatsAPathWithABackslash(t *testing.T) {
	t.Parallel()
	wantVerdicts(t, map[string]verdict{`location ~ /\. { return 301 https://new.test$request_uri; }` + toApplication: same}, `/a\.json`, "/a%5C.json", "/a/.json")
}

func TestConditions_onlyAGroupThatCapturesReplacesTheCaptures(t *testing.T) {
	t.Parallel()
	const location, refusal = "location ~ ^/a/(.*)$ { ", " { return 405; }\n"
	wantVerdicts(t, map[string]verdict{
		location + "if ($request_method !~ ^(?:GET|HEAD)$)" + refusal + "return 301 /b/$1; }":                same,
		location + "if ($request_method !~ ^(GET|HEAD)$)" + refusal + "return 301 /b/$1; }":                  reported,
		location + "set $rest $1; if ($request_method !~ ^(GET|HEAD)$)" + refusal + "return 301 /b/$rest; }": same,
	}, "/a/c")
}

// RE2 takes "ſ" for "s" and "É" for "é" where it ignores case, and nginx does not.
func TestConditions_aKeyOfAMapIgnoresOnlyTheCaseOfASCII(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	const site = `map "1:$uri" $closed { default 1; 1:/skin.css 0; 1:/café 0; }
		server { listen 80; if ($closed) { return 403; }` + toApplication + " }"
	probes := []probe{{Target: "/SKIN.css"}, {Target: "/%C5%BFkin.css"}, {Target: "/caf%C3%A9"}, {Target: "/caf%C3%89"}}
	if r := compare(t, trial{Site: []byte(site), Probes: probes}); r.Verdict != same {
		t.Errorf("%s\n%s", r, r.Output)
	}
}
