package nginx

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestConvert_keepsPrecedence(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, text string
		want       map[string]string
	}{
		{"a prefix also takes longer names", `server { root /r; location /a { root /a; } }`,
			map[string]string{"/a": "/a", "/ab": "/a", "/a/b": "/a", "/b": "/r"}},
		{"expressions in order, before prefixes but not before ^~ and =",
			`server { root /r; location /a/ { root /a; } location ^~ /b/ { root /b; } location = /c.js { root /c; }
			location ~ \.js$ { root /first; } location ~* x\.JS$ { root /second; } }`,
			map[string]string{"/a/x.js": "/first", "/a/x.JS": "/second", "/b/x.js": "/b", "/c.js": "/c", "/a/y": "/a"}},
		{"a proxied directory gets its slash", `server { location /a/ { proxy_pass http://one; } location ~ ^/a { return 410; } }`,
			map[string]string{"/a": "301 {path}/", "/a/": "410"}},
		{"the cleaned path decides", `server { location / { proxy_pass http://one; } location /a/ { proxy_pass http://two; } }`,
			map[string]string{"//a/x": "two", "/%61/x": "two", "/a/../x": "one"}},
		{"a lookahead", `server { root /r; location ~ ^/(?!api).*\.js$ { root /js; } location ~ /\.(?!well-known).* { return 410; } }`,
			map[string]string{"/x.js": "/js", "/api/x.js": "/r", "/.git": "410", "/.well-known/a": "/r", "/.well-known/.a": "410"}},
		{"an exception within an expression", `server { root /r; location ~* ^/s($|/) { root /s; location ~ ^/s/(?!pub/). { deny all; } location ~ ^/s/pub/ {} } }`,
			map[string]string{"/s/pub/a": "/s", "/s/a": "403"}},
		{"the first server takes unknown hosts", `server { server_name a.test; root /a; } server { server_name .b.test; root /b; }`,
			map[string]string{"/": "/a", "http://b.test/": "/b", "http://x.y.b.test/": "/b"}},
		{"or the default one", `server { server_name a.test; root /a; } server { listen 80 default_server; return 444; }`,
			map[string]string{"/": "403", "http://a.test/": "/a"}},
		{"the server's return comes before all locations",
			`server { server_name a.test www.a.test; if ($host = www.a.test) { return 301 http://a.test$request_uri; } location = /x { root /x; } }`,
			map[string]string{"http://a.test/x": "/x", "http://www.a.test/x": "301 http://a.test{target}"}},
		{"each port has its servers",
			`server { listen 80; location /c/ { root /c; } location / { return 302 https://$host/; } } server { listen 443 ssl; root /r; location /d/ { root /d; } }`,
			map[string]string{"/d/": "302 https://{host}/", "/c/": "/c", "https://a.test/c/": "/r", "https://a.test/d/": "/d"}},
		{"a name with a first dot is dropped whole if half of it is taken",
			`server { root /default; } server { server_name a.test; root /one; } server { server_name .a.test; root /two; }`,
			map[string]string{"http://a.test/": "/one", "http://www.a.test/": "/default"}},
		{"a rewrite leads to another location", `server { location /a/ { rewrite ^/a/(.*) /b/$1 last; } location /b/ { internal; proxy_pass http://two; } }`,
			map[string]string{"/a/x": "two", "/b/x": "404"}},
	} {
		all := load(t, mustConvert(t, c.text))
		for request, want := range c.want {
			if got := all.ask(request); got != want {
				t.Errorf("%s: %s gets %q, want %q", c.name, request, got, want)
			}
		}
	}
}

// testLocation is a location of a random server.
type testLocation struct {
	modifier, path string
	id             int
	guarded        bool
	inner          []*testLocation
}

func randomLocations(random *rand.Rand, parent *testLocation, ids *int) (list []*testLocation, text string) {
	taken := map[string]bool{}
	for range random.IntN(7) {
		*ids++
		l := &testLocation{modifier: []string{"", "", "^~", "=", "~"}[random.IntN(5)], id: *ids, guarded: parent.guarded}
		if l.path = parent.path + []string{"", "a", "a/", "ab", "a/b", "a/b/", "b/"}[random.IntN(7)]; l.modifier == "~" {
			l.path = []string{`\.js$`, `\.(js|css)$`, `^/a/`, `^/(a|b)/b/(.*)$`, `^/b/x\.css$`}[random.IntN(5)]
		}
		key := strings.TrimPrefix(l.modifier, "^~") + l.path
		if taken[key] {
			continue
		}
		taken[key] = true
		body := fmt.Sprintf("root /%d; try_files $uri =404;", l.id)
		if random.IntN(4) == 0 {
			l.guarded, body = true, body+" deny 10.0.0.0/8;"
		}
		if parent.id == 0 && (l.modifier == "" || l.modifier == "^~") && random.IntN(3) == 0 {
			var inner string
			l.inner, inner = randomLocations(random, l, ids)
			body += "\n" + inner
		}
		list, text = append(list, l), text+fmt.Sprintf("location %s %s { %s }\n", l.modifier, l.path, body)
	}
	return list, text
}

// find is nginx's search, written plainly. It reports whether the search is over.
func (l *testLocation) find(path string) (found *testLocation, final bool) {
	var longest *testLocation
	for _, in := range l.inner {
		if in.modifier == "=" && in.path == path {
			return in, true
		}
		if (in.modifier == "" || in.modifier == "^~") && strings.HasPrefix(path, in.path) && (longest == nil || len(in.path) > len(longest.path)) {
			longest = in
		}
	}
	found = l
	if longest != nil {
		if found, final = longest.find(path); final || longest.modifier == "^~" {
			return found, final
		}
	}
	for _, in := range l.inner {
		if in.modifier == "~" && regexp.MustCompile(in.path).MatchString(path) {
			return in, true
		}
	}
	return found, false
}

// TestConvert_choosesAsNginxDoes compares random servers with a plain search. A reported one may differ, but loses no guard.
func TestConvert_choosesAsNginxDoes(t *testing.T) {
	t.Parallel()
	const servers, guard = 150, "allow[] deny[10.0.0.0/8], "
	reported := 0
	for seed := range uint64(servers) {
		top, text := &testLocation{path: "/"}, ""
		top.inner, text = randomLocations(rand.New(rand.NewPCG(seed, 1)), top, new(int))
		result := mustConvert(t, "server { root /0;\n"+text+"}")
		all, isExact := load(t, result), len(result.Differences) == 0
		if !isExact {
			reported++
		}
		for _, dir := range strings.Fields("/ /a /a/ /ab /ab/ /a/b /a/b/ /a/bc/ /b/ /b/b/ /aa/ /a/a/b/ /b/a") {
			for _, path := range []string{dir, dir + "x.js", dir + "x.css"} {
				l, _ := top.find(path)
				want, got := fmt.Sprint("/", l.id), all.ask(path)
				if strings.HasSuffix(got, "404") && strings.HasSuffix(path, "/") { // a directory is no file
					continue
				}
				if l.guarded {
					want = guard + want
				}
				if isExact && got != want || l.guarded && got != "403" && !strings.HasPrefix(got, guard) {
					t.Fatalf("%s gets %q, want %q\n%s\n%s", path, got, want, text, result.Text)
				}
			}
		}
	}
	if reported > servers/4 {
		t.Errorf("%d of %d servers are reported", reported, servers)
	}
}
