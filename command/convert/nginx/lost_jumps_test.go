package nginx

import (
	"slices"
	"strings"
	"testing"
)

const toApp = "proxy_pass http://app;"

// waysToALogin returns lines of a server that lead /b/s/a to /c/b/s/a or to @staff, in forms that can and cannot be translated.
func waysToALogin() (ways []string) {
	rewrites := []string{
		"rewrite ^/b/ /c/b/s/a last;", "rewrite ^/b/ /c$uri last;", "rewrite ^/b/(.*)$ /c/b/$1 last;",
		"rewrite ^/b/(?<!x)(.*)$ /c/b/$1 last;", "rewrite ^/(?!(x)/)b/(.*)$ /c/b/$2 last;",
	}
	var tries, pages []string
	for _, target := range []string{"/c$uri", "/c/b/s/a", "@staff"} {
		tries, pages = append(tries, "try_files $uri "+target+";"), append(pages, "error_page 404 = "+target+";")
	}
	others := []string{
		"try_files $uri /c$uri; " + toApp, "try_files $uri =404; error_page 404 = @staff; " + toApp,
		"set $to c; try_files $uri /$to$uri; " + toApp, "set $next /c$uri; try_files $uri $next;", "rewrite ^/b/(.*)$ /c/b/$1 break; try_files $uri $uri;", "if ($uri ~ (?<!x)b) { error_page 404 = /c$uri; }",
	}
	for _, location := range []string{
		"location /b/ { LINE }",
		"location ~ ^/b/ { LINE }",
		"location ~ ^/b/(?<!x) { LINE }",
		"location ~ ^/b/(?<!x) { location ~ /s/ { LINE } }",
		`location ~ ^/b/\w+/ { ` + toApp + ` location ~ /\w/\w/\w+\b { LINE } }`,
		"location /b/ { try_files $uri @b; } location @b { LINE }",
	} {
		for _, line := range slices.Concat(rewrites, tries, pages, others) {
			ways = append(ways, strings.Replace(location, "LINE", line, 1))
		}
		for _, inherited := range pages {
			ways = append(ways, inherited+" "+strings.Replace(location, "LINE", "expires 1h;", 1))
		}
	}
	for _, condition := range []string{"$request_length ~ .", "$request_uri ~ (?<!x)b", "$uri ~ (?<!x)b", "!-f /copy$uri"} {
		for _, line := range rewrites {
			ways = append(ways, "location /b/ { if ("+condition+") { "+line+" } "+toApp+" }")
		}
	}
	return ways
}

// The result may replace the login by an error, but the application must not get the request without it.
func TestConvert_losesNoRuleBehindAJump(t *testing.T) {
	t.Parallel()
	const login = "auth_basic a; auth_basic_user_file /u; " + toApp
	const site = "server { root /none; location / { " + toApp + " } location /c/b/s/ { " + login + " } location @staff { " + login + " }\n"
	type entrance struct{ lines, prefix string } // the lines remove the prefix
	entrances := []entrance{
		{`rewrite ^/v1/(.*)$ /$1 last;`, "/v1"},
		{`rewrite ^/v\d/(.*)$ /$1 last;`, "/v1"},
		{`location ~ ^/v\d/ { rewrite ^/v\d/(.*)$ /$1 last; }`, "/v1"},
		{`location ~ ^/v\d(/.*)$ { try_files $uri $1; }`, "/v1"},
		{`rewrite ^/(\d)/\1/(.*)$ /$2 last;`, "/1/1"},
		{`rewrite "^/(?!(a|b|c)/)(?!x)\p{Ll}\d/(.*)$" /$2 last;`, "/v1"},
	}
	for i, way := range waysToALogin() {
		for _, e := range []entrance{{}, entrances[i%len(entrances)]} { // all pairs would take a minute
			routes := load(t, mustConvert(t, site+e.lines+"\n"+way+"}"))
			routes.resolves = true
			if got := routes.ask(e.prefix + "/b/s/a"); !strings.HasPrefix(got, "login") && !slices.Contains([]string{"403", "404", "501"}, got) {
				t.Errorf("%s %s: the request gets %s", e.lines, way, got)
			}
			if got := routes.ask("/a"); !strings.HasPrefix(got, "app") {
				t.Errorf("%s %s: /a gets %s", e.lines, way, got)
			}
		}
	}
}

func TestConvert_deniesALineThatIsLeftOutOnlyIfItPassesThePathOn(t *testing.T) {
	t.Parallel()
	const rules = `location ~ /\. { deny all; } location /admin/ { deny all; } `
	const app, notFound = "location / { " + toApp + " } ", `error_page 404 = @gone; location @gone { return 404 "gone"; } `
	for _, c := range []struct{ lines, want string }{
		{app + `if ($http_user_agent ~ (?<!cu)bot) { rewrite ^/(.*)$ /$geoip_country_code/$1 last; }`, "app"},
		{app + notFound + `location ~ ^/(?!api/)(?!static/) { expires 1h; }`, "app"},
		{notFound + "location / { try_files $uri =404; " + toApp + " }", "app"},
		{"location / { try_files $uri /$cookie_lang/index.html; " + toApp + " }", "app"},
		{app + `if ($host ~ ^(?!www\.)(?!m\.)(\w+)\.test$) { set $sub $1; rewrite ^/(.*)$ /sites/$sub/$1 last; }`, "403"},
		{app + `rewrite ^/(?!api)(?!static)(.*)$ /$host/$1 last;`, "403"},
		{app + `location ~ ^/(?!api/)(?!static/)(.*)$ { try_files $uri /$1/index.html; }`, "403"},
		{app + `location ~ ^/(?!app/)(?!static/) { rewrite ^/([^.]+)$ /app/$1 last; }`, "403"},
		{"location / { rewrite ^/(?!app/)(?!static/)(.*)$ /app/$1 last; " + toApp + " }", "403"},
		{"location / { rewrite ^/v1/(.*)$ /$1 break; try_files $uri $uri/index.html; " + toApp + " }", "403"},
	} {
		result := mustConvert(t, "server { "+rules+c.lines+" }")
		if got := load(t, result).ask("/a/b"); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: a page gets %s, want %s", c.lines, got, c.want)
		}
		if said := messages(result); c.want == "403" && !strings.Contains(said, "denied") {
			t.Errorf("%s: no message names the denial:\n%s", c.lines, said)
		}
	}
}
