package gate

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestAdmit_spellings(t *testing.T) {
	t.Parallel()
	table := guardedTable(t)
	for sent, want := range map[string]string{ // route, path for the instance, guards
		"/admin/x":               "admin /admin/x",
		"/%61dmin/x":             "admin /%61dmin/x",
		"//admin//x":             "admin //admin//x",
		"/./admin/.":             "admin /./admin/.",
		"/admin%2fx":             "admin /admin%2fx",
		"/b%c3%BCcher/x":         "admin /b%c3%BCcher/x",
		"/x/%2e%2E/admin/x":      "admin /admin/x",
		"/../../admin/x":         "admin /admin/x",
		"/admin/open/../x":       "admin /admin/x",
		"/admin/../x":            "app /x",
		"/%61dmin/..%2Fx%0d%0a":  "app /x%0D%0A",
		"/admin/%6fpen":          "open /admin/open",
		"/admin;a=b/x":           "app /admin;a=b/x admin",
		"/admin;/../x":           "app /admin;/../x admin",
		"/admin/open/..;/x":      "open /admin/open/..;/x admin",
		`/admin\x`:               `app /admin\x admin`,
		"/a%2Fb/../admin/x":      "app /a%2Fb/../admin/x admin",
		"/%2561dmin/x":           "app /%2561dmin/x",
		"/%61pi/x":               "app /%61pi/x",
		"/api/../x//%zz%":        "api /api/../x//%zz%",
		"/code/git/../git/a%20b": "git /code/git/a%20b",
	} {
		m := judged(table, &http1.Request{Path: []byte(sent)})
		if got := strings.Join(append([]string{m.Route, string(m.Path)}, m.Guards...), " "); got != want {
			t.Errorf("%s: got %q, want %q", sent, got, want)
		}
	}
}

func TestAdmit_guardsAliases(t *testing.T) {
	t.Parallel()
	site := func(r *route.Route) { r.Files.Root = "/srv" }
	table := tableOf(t, routeAt("app", "", "/", site), routeAt("git", "", "/git/", site, stripped),
		routeAt("admin", "", "/admin /git/admin /setup/index.php /a/report/index.html", officeOnly), routeAt("open", "", "/admin/open"),
		routeAt("old", "", "/old /index.html", func(r *route.Route) { r.Respond = route.Respond{Status: 301, Location: "/"} }),
		routeAt("bare", "bare.test", "/", site), routeAt("script", "bare.test", "/index.php", officeOnly))
	for want, all := range map[string][]string{
		"admin": {
			"/index.php/admin", "/index.phpadmin", "//%69ndex.php/%61dmin/x", "/index.php/admin/../x", "/git/index.php/admin",
			"/index.php/admin/" + strings.Repeat("x", 200), "/setup/", "/setup/.", "/a/report/",
		},
		"": {
			"/", "/index.php", "/index.php/admins", "/index.php/admin/open", "/index.php/old", "/index.php/a/report/index.html2",
			"/setup/a.css", "/admin/open/", "/git/a%2Fb", "bare.test/",
		},
	} {
		for _, at := range all {
			host, path, _ := strings.Cut(at, "/")
			if got := judged(table, &http1.Request{Host: []byte(host), Path: []byte("/" + path)}).Guards; strings.Join(got, " ") != want {
				t.Errorf("%s has the guards %q, want %q", at, got, want)
			}
		}
	}
	table = tableOf(t, routeAt("git", "", "/git/", stripped), routeAt("admin", "", "/git/admin", officeOnly))
	for _, path := range []string{`/git/..\admin`, "/git/..;/admin", "/git/a%2Fb%2Fc/../../admin"} {
		if got := judged(table, &http1.Request{Path: []byte(path)}).Guards; len(got) != 1 {
			t.Errorf("%s has the guards %q", path, got)
		}
	}
}

func TestAdmit_takesNoRequestFromAGuard(t *testing.T) {
	t.Parallel()
	gone := func(r *route.Route) { r.Respond.Status = 404 }
	site := func(r *route.Route) { r.Files.Root, r.FastCGI.Scripts = "/srv", []string{"/index.php", "/*.php"} }
	wantRoutes(t, tableOf(t,
		routeAt("site", "", "/", site), routeAt("admin", "", "/admin", officeOnly), routeAt("css", "", "/ /admin /admin/deep /gone", matching(`\.css$`, 0)),
		routeAt("start", "", "/admin", exactly), routeAt("health", "", "/admin/health", exactly), routeAt("slash", "", "/admin/"),
		routeAt("gone", "", "/gone", gone), routeAt("private", "", "/", matching(`^/private`, 0), officeOnly),
		routeAt("except", "", "/", matching(`^/private/open`, -1)), routeAt("beta", "b.test", "/", onMethod("PUT")),
		routeAt("dump", "", "/", matching(`\.sql$`, 0), gone), routeAt("cron", "", "/cron.php", exactly, officeOnly),
		routeAt("job", "", "/api/job.php", exactly, officeOnly), routeAt("delete", "", "/", onMethod("DELETE")),
	), map[string]string{
		"GET /admin/a.css": "css admin", "GET /admin/deep/a.css": "css admin", "GET /%61dmin/deep/a.css": "css admin", "GET /admin": "start admin",
		"GET /admin/a": "slash admin", "PUT /admin|Host: b.test": "beta admin", "GET /private/a.css": "css private",
		"GET /admin/health": "health", "GET /private/open/a": "except", "GET /gone/a.css": "css",
		"GET /a.sql;x": "site dump", "GET /a.sql.gz": "site dump", "GET /index.php/private": "site private",
		"GET /cron.php/x": "site cron", "GET /cron.php;x": "site cron", "GET /other.php/x": "site",
		"GET /api/job.php/x": "site job", "DELETE /a.sql": "delete dump", "DELETE /a": "delete",
	})
}

// Whatever exact paths, patterns and conditions are added, a request still passes the guard that it had without them.
func TestAdmit_refinedRoutesKeepEveryPlainGuard(t *testing.T) {
	t.Parallel()
	prefixes := []string{"/", "/a", "/a/", "/a/b", "/c"}
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		pick := func(list ...string) string { return list[rnd.IntN(len(list))] }
		var plain []route.Route
		for i, n := range rnd.Perm(len(prefixes))[:3] {
			plain = append(plain, routeAt(fmt.Sprint("plain", i), pick("", "x"), prefixes[n]))
			if rnd.IntN(2) == 0 {
				officeOnly(&plain[i])
			}
		}
		all := slices.Clone(plain)
		for i := range 5 {
			r := routeAt(fmt.Sprint("refined", i), pick("", "x"), pick(prefixes...), matching(pick(`\.css$`, `^/a`, `b`, `.`)+strings.Repeat("()", i), rnd.IntN(3)-1))
			if rnd.IntN(3) == 0 {
				r.Pattern, r.When.Method = "", []string{"GET", fmt.Sprint("M", i)}
			}
			r.Exact = rnd.IntN(4) == 0
			all = append(all, r)
		}
		before, after := tableOf(t, plain...), tableOf(t, all...)
		for range 40 {
			path := pick("", "/a", "/%61", "/a/b", "//a/./b", "/c", "/c/../a", "/a;x", `/a\b`, "/a%2Fb") + pick("/", "/x.css", "/b", "/..;/x.css", "/../x.css")
			q := parseRequest(t, "GET "+path)
			is := judged(after, q)
			was := judged(before, &http1.Request{Host: q.Host, Path: is.Path}) // the instance gets that
			for _, name := range append(was.Guards, was.Route) {
				i := slices.IndexFunc(plain, func(r route.Route) bool { return r.Name == name && r.Restricts() })
				if is.Route != "" && i >= 0 && is.Route != name && !slices.Contains(is.Guards, name) {
					t.Fatalf("seed %d: %s gets %+v, without %s", seed, path, is, name)
				}
			}
		}
	}
}

// FuzzAdmit compares the cleaning with the standard library's, and checks that no instance gets a
// path which it could take for a protected one.
func FuzzAdmit(f *testing.F) {
	for _, seed := range []string{"", "a/../admin/x", "%61dmin/%2e%2e/x", "code/./git/a/../b", "code/git/../../code/git/", "%", "a;b/..\\", "admin/open/.."} {
		f.Add(seed)
	}
	table := guardedTable(f)
	f.Fuzz(func(t *testing.T, rest string) {
		sent := []byte("/" + rest)
		m, clean := judged(table, &http1.Request{Path: sent}), route.CleanPath(sent)
		if got := route.CleanPath(m.Path); !bytes.Equal(got, clean) {
			t.Fatalf("%q is forwarded as %q", clean, got)
		}
		if got := m.Prefix + string(route.CleanPath(route.StripPrefix(m.Path, m.Prefix))); m.Route == "git" && got != string(clean) {
			t.Fatalf("%q is %q after strip_prefix", clean, got)
		}
		decoded, err := url.PathUnescape(string(m.Path))
		if err != nil {
			return
		}
		if want := path.Clean(decoded); strings.TrimSuffix(want, "/") != strings.TrimSuffix(string(clean), "/") {
			t.Fatalf("cleaned to %q, want %q", clean, want)
		}
		for _, seen := range []string{string(m.Path), decoded, path.Clean(decoded)} {
			if strings.HasPrefix(seen, "/admin/x") && m.Route != "admin" && !slices.Contains(m.Guards, "admin") {
				t.Fatalf("%q passes as %q", sent, seen)
			}
		}
	})
}
