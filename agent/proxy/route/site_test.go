package route

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

func exactly(r *Route) { r.Exact = true }

func matching(pattern string, order int) func(*Route) {
	return func(r *Route) { r.Pattern, r.Order = pattern, order }
}

func onMethod(methods ...string) func(*Route) { return func(r *Route) { r.When.Method = methods } }

// parseRequest reads "METHOD target|Header: value|…".
func parseRequest(t testing.TB, text string) *http1.Request {
	t.Helper()
	line, fields, _ := strings.Cut(text, "|")
	if !strings.Contains(fields, "Host:") {
		fields = strings.TrimPrefix(fields+"|Host: x", "|")
	}
	q := &http1.Request{}
	if err := q.Parse([]byte(line + " HTTP/1.1\r\n" + strings.ReplaceAll(fields, "|", "\r\n") + "\r\n\r\n")); err != nil {
		t.Fatal(text, err)
	}
	return q
}

// siteFor returns the table for a request in a goroutine.
func siteFor(table *Table, q *http1.Request) *Site {
	site := table.For(q, false)
	site.AllowWaiting()
	return &site
}

// wantRoutes compares the route of each request.
func wantRoutes(t *testing.T, table *Table, all map[string]string) {
	t.Helper()
	for text, want := range all {
		q := parseRequest(t, text)
		if got := siteFor(table, q).Find(q.Path).Name; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// partsOf returns the parts of a path for a route with a pattern that matches it.
func partsOf(path string, table *Table) Parts {
	site := table.At(nil)
	return site.Parts(table.Named("a"), []byte(path))
}

func TestFind_precedence(t *testing.T) {
	t.Parallel()
	routes := []Route{
		routeAt("site", "", "/"), routeAt("home", "", "/", exactly), routeAt("css", "", "/", matching(`(?i)\.css$`, 0)),
		routeAt("first", "", "/", matching(`^/first`, -1)), routeAt("a-tie", "", "/", matching(`/tie`, 0)),
		routeAt("api", "", "/api/"), routeAt("preflight", "", "/api", onMethod("OPTIONS")), routeAt("typo", "", "/api", exactly),
		routeAt("only", "", "/img", matching(`\.png$`, 0)), routeAt("mq", "", "/mq"), routeAt("below", "", "/mq/"),
		routeAt("post", "", "/", exactly, onMethod("POST")), routeAt("hosted", "h.test", "/", matching(`^/h`, 0)),
	}
	for range 2 {
		wantRoutes(t, tableByName(t, nil, routes...), map[string]string{
			"GET /": "home", "GET //": "home", "POST /": "post", "GET /a": "site", "GET /a.CSS": "css", "GET /%61.c%73s": "css", "GET /a.css/.": "site",
			"GET /a%0A/b.css": "css", "GET /first.css": "first", "GET /tie.css": "a-tie",
			"GET /api": "typo", "OPTIONS /api": "typo", "OPTIONS /api/a": "preflight", "GET /api/a.css": "api",
			"GET /img/a.png": "only", "GET /img/a.css": "css", "GET /img/a": "site", "GET /imgs/a.png": "site",
			"GET /mq": "mq", "GET /mq/": "below", "GET /mq/a": "below", "GET /h.css|Host: h.test": "hosted", "GET /a.css|Host: h.test": "css",
		})
		slices.Reverse(routes)
	}
}

func TestCondition_holds(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		when    When
		yes, no []string
	}{
		{When{Method: []string{"GET", "post"}}, []string{"GET /", "HEAD /", "POST /", "pOst /"}, []string{"PUT /"}},
		{When{Scheme: "http"}, []string{"GET /"}, nil},
		{When{Scheme: "https"}, nil, []string{"GET /"}},
		{When{Header: option.Map{"X-Beta": "1.0"}}, []string{"GET /|x-beta: 1.0", "GET /|X-Beta: 0|X-Beta: 1.0"}, []string{"GET /", "GET /|X-Beta: 1x0", "GET /|X-Beta: 1.00"}},
		{When{Header: option.Map{"User-Agent": "~(?i)^dav"}}, []string{"GET /|User-Agent: DavClnt/1"}, []string{"GET /", "GET /|User-Agent: a dav"}},
		{When{Header: option.Map{"Origin": ""}}, []string{"GET /", "GET /|Origin:"}, []string{"GET /|Origin: a"}},
		{When{Header: option.Map{"Host": "a.test"}}, []string{"GET /|Host: A.test:81"}, []string{"GET /"}},
		{When{Query: option.Map{"a b": "c/%"}}, []string{"GET /?a+b=c%2F%", "GET /?x&%61%20b=0&a+b=c/%25"}, []string{"GET /", "GET /?a+b=c", "GET /?xa+b=c/%"}},
		{When{Method: []string{"GET"}, Query: option.Map{"a": "~."}}, []string{"GET /?a=%0A"}, []string{"GET /?a", "POST /?a=1"}},
	} {
		table := tableByName(t, nil, routeAt("a", "", "/", func(r *Route) { r.When, r.When.Scheme = tc.when, cmp.Or(tc.when.Scheme, "any") }))
		for _, text := range slices.Concat(tc.yes, tc.no) {
			q := parseRequest(t, text)
			if met := siteFor(table, q).Find(q.Path).Entry != nil; met != slices.Contains(tc.yes, text) {
				t.Errorf("%+v for %s: %v", tc.when, text, met)
			}
		}
	}
}

func redirect(template, target string, p Parts) string {
	location, ok := (&Respond{Location: template}).Redirect(target, p)
	if !ok {
		return "400"
	}
	return string(location)
}

func TestRedirect_escapesCapturesForTheirPlace(t *testing.T) {
	t.Parallel()
	table := tableByName(t, nil, routeAt("a", "", "/", matching(`^/old([^,]*)(?:,(.*))?`, 0)))
	for _, tc := range [][3]string{
		{"/img{1}.{2}", "/old7,png?a=1", "/img7.png?a=1"},
		{"/new/{1}?", "/old/a%3Fb%23%0d%0a?a=1", "/new/a%3Fb%23%0D%0A"},
		{"/s?q={1}&t={2}", "/old/a%26t=b?t=c&u", "/s?q=%2Fa%26t%3Db&t=&u"},
		{"/{1}/{2}", "/old,/evil.test", "/evil.test"},
		{"/{1}", "/old%5Cevil.test", "/%5Cevil.test"},
		{"https://a.test{1}", "/old.evil.test", "https://a.test/.evil.test"},
		{"https://a.test{1}{2}", "/old,@evil.test", "https://a.test/@evil.test"},
		{"/new/{1}", "/old../admin", "400"},
		{"/new/.{1}", "/old./admin", "400"},
		{"/new{1}", "/old/%7B2%7D%7Btarget%7D,x", "/new/%7B2%7D%7Btarget%7D"},
		{"{path}/", "//old/%61?a=1", "/old/a/?a=1"},
		{"https://{host}{target}", "/old?a=1", "https://a.test/old?a=1"},
		{"/fixed?b=2&{query}", "/old?a=1&b=3", "/fixed?b=2&a=1"},
		{"/fixed?{query}", "/old", "/fixed"},
		{"/fixed", "/old?a=1", "/fixed"},
	} {
		path, _, _ := strings.Cut(tc[1], "?")
		p := partsOf(path, table)
		if p.Host = "a.test"; redirect(tc[0], tc[1], p) != tc[2] {
			t.Errorf("%q: got %s", tc, redirect(tc[0], tc[1], p))
		}
	}
	for _, host := range []string{"", "a.test/x", "a@b", "a{target}", "[fe80::1%a/b]"} {
		if got := redirect("https://{host}/", "/", Parts{Host: host}); got != "400" {
			t.Errorf("the host %q gives %s", host, got)
		}
	}
}

// FuzzCaptures checks that no request chooses the host of a redirect, leaves its directory or adds a parameter.
func FuzzCaptures(f *testing.F) {
	f.Add("a../%5c,%26b=1%0a")
	f.Add("%2f%2fevil.test,%23")
	table := tableByName(f, nil, routeAt("a", "", "/", matching(`^/.([^,]*),?(.*)`, 0)))
	f.Fuzz(func(t *testing.T, path string) {
		p := partsOf("/x"+path, table)
		for template, want := range map[string]*regexp.Regexp{
			"https://a.test{1}{2}": regexp.MustCompile(`^https://a\.test(/[^?#\\\s]*)?$`),
			"/{1}{2}":              regexp.MustCompile(`^/([^/?#\\\s][^?#\\\s]*)?$`),
			"/in/{1}?q={2}":        regexp.MustCompile(`^/in/[^?#\\\s]*\?q=[^&#=\s]*$`),
		} {
			if got := redirect(template, "/", p); got != "400" && (!want.MatchString(got) || climbs(got)) {
				t.Errorf("%q makes %s of %s", path, got, template)
			}
		}
	})
}

// FuzzMatching checks that options which validate can be used.
func FuzzMatching(f *testing.F) {
	f.Add(`^/a/(.*)`, "~^b", "/x/{1}?y={rest}", "/a/b")
	f.Add(`(?!a)`, "~(", "{path}/", "/%")
	f.Add(`\Q(`, `~\Q)`, "/{1}", "/")
	f.Fuzz(func(t *testing.T, pattern, value, template, path string) {
		r, valid := routeAt("a", "", "/", matching(pattern, 0)), true
		r.When.Query, r.Files.Root, r.Files.Try = option.Map{"q": value}, "/srv", []string{template}
		r.Normalize(func(string, any, string) { valid = false })
		table := NewTable([]Route{r}, nil)
		m := siteFor(table, &http1.Request{Query: []byte("q=" + path)}).Find([]byte("/" + path))
		if !valid || m.Entry == nil {
			return
		}
		if target := Target(template, partsOf("/"+path, table), ""); len(target) == 0 || target[0] != '/' {
			t.Errorf("%s becomes %q", template, target)
		}
	})
}

func BenchmarkFind(b *testing.B) {
	for _, n := range []int{1, 10_000} {
		routes := []Route{routeAt("site", "", "/")}
		for i := range n - 1 {
			routes = append(routes, routeAt(fmt.Sprint("r", i), "", fmt.Sprint("/old/", i), func(r *Route) { r.Respond = Respond{Status: 301, Location: "/"} }))
		}
		table, host, path := tableByName(b, nil, routes...), []byte("x"), []byte("/shop/cart/items")
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				table.Match(host, path)
			}
		})
	}
}

func TestSite_Reachable(t *testing.T) {
	t.Parallel()
	table := tableByName(t, nil, routeAt("any", "", "/"), routeAt("shop", "shop.test", "/"), routeAt("admin", "shop.test blog.test", "/admin"),
		routeAt("read", "shop.test blog.test", "/", onMethod("GET")))
	for host, want := range map[string]string{"shop.test": "admin read shop", "blog.test": "admin read any"} {
		var got []string
		for e := range siteFor(table, parseRequest(t, "GET /|Host: "+host)).Reachable([]byte("/admin")) {
			got = append(got, e.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s reaches %q, want %q", host, got, want)
		}
	}
}
