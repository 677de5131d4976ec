package nginx

import (
	"fmt"
	"strings"
	"testing"
)

func TestConvert_testsWhatNginxTests(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		http, server    string
		refused, passed []string
	}{
		{"", `if ($arg_userId != "") { return 403; }`, []string{"/?userId=1", "/?USERID=1"}, []string{"/", "/?userId=&userId=1"}},
		{"", `if ($arg_action != view) { return 403; }`, []string{"/?action=delete&action=view", "/?action=%76iew"}, []string{"/?Action=view&action=delete"}},
		{"", `if ($http_x_key != s) { return 403; }`, []string{"/|X-Key: a|X-Key: s", "/|X_Key: s"}, []string{"/|X-Key: s|X-Key: a"}},
		{"underscores_in_headers on;", `if ($http_x_debug) { return 403; }`, []string{"/|X_Debug: 1", "/|X-Debug: 1"}, []string{"/|X-Debug: 0"}},
		{"", `if ($arg_file ~* "%2e%2e") { return 403; }`, []string{"/?file=%2E%2e"}, []string{"/?file=.."}},
		{"", `if ($args ~ "union.*select") { return 403; }`, []string{"/?a=union&b=select"}, []string{"/union/select"}},
		{"", `if ($request_uri ~ "^/old%20files/") { return 403; }`, []string{"/old%20files/a"}, []string{"/%6Fld%20files/a"}},
		{"", `if ($http_host ~ ":8780$") { return 403; }`, []string{"http://a:8780/"}, []string{"http://a/"}},
		{"", `location ~ ^/caf\xC3\xA9/ { deny all; }`, []string{"/caf%C3%A9/m"}, []string{"/caf%C3%83%C2%A9/m"}},
		{"", `location ~* "[\x80-\xff]" { deny all; }`, []string{"/%D0%B0", "/%FF", "/%F0%9F%98%80"}, []string{"/sk"}},
		{"", `location ~ ^/metrics$ { deny all; } location ~ \.sql$ { deny all; }`, []string{"/metrics", "/a.sql"}, []string{"/metricsa"}},
		{"", `location ~ ^/a\s { deny all; }`, []string{"/a%20"}, []string{"/ab"}},
		{"", `location ~* ^/a/.*\.css$ {} location / { deny all; }`, []string{"/a/b.js"}, []string{"/a/%C3%A9.CSS"}},
		{"", `location ~ ^/(a.b|public|.+.css$) {} location / { deny all; }`, []string{"/a%C3%A9b"}, []string{"/public", "/a.b", "/%C3%A9.css"}},
		{"", `location ~ (^|/)\.(?!well-known(?:/|$)) { deny all; }`, []string{"/.well-knowna"}, []string{"/.well-known", "/a/.well-known/b"}},
		{"", `location ~ "^/a/[[:^digit:]]" { deny all; }`, []string{"/a/x", "/a/%C3%A9"}, []string{"/a/1"}},
		{"ignore_invalid_headers off;", `if ($http_x_debug) { return 403; }`, []string{"/|X_Debug: 1"}, nil},
		{"", `if ($http_a) { set $arg_debug ""; } if ($arg_debug) { return 403; }`, []string{"/?debug=1"}, []string{"/?debug=1|A: 1"}},
		{`map $host $no { b.test 1; } server { root /r; }`, `server_name a.test b.test; set $b $no; if ($b) { return 403; }`, []string{"http://b.test/"}, []string{"http://a.test/"}},
		{`map $arg_a $no { \default 1; \~b 1; ~^$ 1; }`, `if ($no) { return 403; }`, []string{"/?a=Default", "/?a=~b"}, []string{"/", "/?a=b"}},
		{`map $request_uri $no { /secret 1; }`, `if ($no) { return 403; }`, []string{"/SECRET"}, []string{"/secret?a"}},
		{`map $uri $no { /secret 1; }`, `if ($no) { return 403; }`, []string{"/SECRET?a"}, []string{"/secrets"}},
		{"", `if ($http_a ~ x) { set $b 1; } if ($http_a ~ y) { set $b "${b}2"; } if ($b = 12) { return 403; }`, []string{"/|A: xy"}, []string{"/|A: x"}},
	} {
		result := mustConvert(t, c.http+`server { root /r; set $b ""; `+c.server+" }")
		all := load(t, result)
		for want, requests := range map[string][]string{"403": c.refused, "/r": c.passed} {
			for _, request := range requests {
				if got := all.ask(request); got != want || len(result.Differences) > 0 {
					t.Errorf("%s: %s gets %q, want %q\n%s%s", c.server, request, got, want, messages(result), result.Text)
				}
			}
		}
	}
}

func TestConvert_writesAListOfCrawlersOnce(t *testing.T) {
	t.Parallel()
	const site = " root /r; location /a/ { proxy_pass http://app; } location = /up { return 204; } location ~ [.]js$ { root /js; } }"
	list, byTarget := "map $http_user_agent $bad { "+repeat(500, "~*Crawler%03dx 1;")+" }", "if ($request_uri = /robots.txt) { set $out 0; } if ($out) { return 403; }"
	for name, text := range map[string]string{
		"ifs":         "server { set $out 0; " + repeat(500, "if ($http_user_agent ~* Crawler%03dx) { set $out 1; }") + byTarget,
		"expression":  `server { set $out 0; if ($http_user_agent ~* "(` + strings.Join(strings.Fields(repeat(500, "Crawler%03dx"))[250:], "|") + `)") { set $out 1; }` + byTarget,
		"map":         list + "server { set $out $bad; " + byTarget,
		"map and uri": list + "server { if ($uri = /robots.txt) { set $bad 0; } if ($bad) { return 403; }",
		"two maps":    list + "map $request_uri $out { /robots.txt 0; default $bad; } server { if ($out = 1) { return 403; }",
	} {
		result := mustConvert(t, text+site)
		if n := strings.Count(string(result.Text), `)Crawler499x"`); n != 1 || len(result.Differences) > 0 {
			t.Errorf("%s: the list stands %d times\n%s", name, n, messages(result))
		}
		all := load(t, result)
		for path, want := range map[string]string{"/": "/r", "/a/b": "app", "/a": "301 {path}/", "/up": "204", "/b.js": "/js"} {
			if person, crawler := all.ask(path), all.ask(path+"|User-Agent: a crawler499x"); person != want || crawler != "403" {
				t.Errorf("%s: at %s a person gets %q, and a crawler %q", name, path, person, crawler)
			}
		}
		if got := all.ask("/robots.txt|User-Agent: Crawler499x"); got != "/r" {
			t.Errorf("%s: robots.txt gets %q", name, got)
		}
	}
}

func TestConvert_asksTheLoginServerAsNginxDoes(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		"X-Original-URI $request_uri": "url = ", "X-Forwarded-Host admin.test": `{ X-Forwarded-Host = "admin.test" }`, "Host $host": `{ Host = "{host}" }`,
		`X-Role ""`: `{ X-Role = "" }`, "X-Original-URI $uri": `{ X-Original-URI = "/s" }`, "X-Original-URI /v1$request_uri": `"/v1{target}"`,
		"X-Real-IP $http_x_client": `"{header:X-Client}"`, "X-Real-IP $realip_remote_addr": "denied",
	} {
		result := mustConvert(t, "server { root /r; auth_request /s; location = /s { internal; proxy_pass http://127.0.0.1:1; proxy_set_header "+header+"; } }")
		if !strings.Contains(string(result.Text), want) || (len(result.Differences) > 0) != (want == "denied") {
			t.Errorf("%s: want %s\n%s", header, want, result.Text)
		}
	}
}

func TestConvert_givesUpEarlyOnAKeyOfManyMaps(t *testing.T) {
	t.Parallel()
	text, key := "", ""
	for i := range 20 {
		text, key = text+fmt.Sprintf("map $http_a%d $m%[1]d { default 0; 1 1; }\n", i), key+fmt.Sprintf("$m%d:", i)
	}
	result := mustConvert(t, text+`map "`+key+`" $all { default a; ~1:1 b; } server { root /r; add_header A $all; }`)
	if !strings.Contains(messages(result), "responses do not get this header") {
		t.Errorf("%s\n%s", messages(result), result.Text)
	}
}

func TestConvert_rejectsTheCharactersThatCouldAvoidAPattern(t *testing.T) {
	t.Parallel()
	for lines, paths := range map[string]string{
		`location ~ ^/metrics$ { deny all; } location ~ \.sql$ { deny all; }`: "/metrics%0A /a.sql%0A",
		`location ~ ^/a\s { deny all; }`:                                      "/a%0B",
		`location ~* ^/a/.*\.css$ {} location / { deny all; }`:                "/a/%0A.css /a/b.c%C5%BFs",
		`if ($uri ~* [^a-z/]) { return 403; }`:                                "/%C5%BF /%E2%84%AA",
	} {
		result := mustConvert(t, "server { root /r; "+lines+" }")
		for path := range strings.FieldsSeq(paths) {
			if got := load(t, result).ask(path); got != "400" || len(result.Differences) > 0 {
				t.Errorf("%s: %s gets %q\n%s%s", lines, path, got, messages(result), result.Text)
			}
		}
	}
}
