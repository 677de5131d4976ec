package route

import (
	"bytes"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
)

func routeAt(name, host, path string, change ...func(*Route)) Route {
	r := DefaultRoute(name)
	r.Host, r.Path = host, path
	for _, c := range change {
		c(&r)
	}
	return r
}

func officeOnly(r *Route) { r.Allow = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} }
func stripped(r *Route)   { r.StripPrefix = true }

func tableByName(t testing.TB, own []string, routes ...Route) Table[string] {
	t.Helper()
	report := func(option string, _ any, rule string) { t.Errorf("%s: %s", option, rule) }
	var names []string
	for i := range routes {
		routes[i].Normalize(report)
		names = append(names, routes[i].Name)
	}
	CheckRoutes(routes, report)
	return NewTable(routes, names, own)
}

func guardedTable(t testing.TB) Table[string] {
	return tableByName(t, nil, routeAt("app", "", "/"), routeAt("api", "", "/api"), routeAt("admin", "", "/admin/ /bücher/*", officeOnly),
		routeAt("open", "", "/admin/open"), routeAt("git", "", "/code/git/", stripped))
}

func TestFind_spellings(t *testing.T) {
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
		m := table.Find([]byte("x"), []byte(sent))
		if got := strings.Join(append([]string{m.Route, string(m.Path)}, m.Guards...), " "); got != want {
			t.Errorf("%s: got %q, want %q", sent, got, want)
		}
	}
}

func TestFind_guardsAliases(t *testing.T) {
	t.Parallel()
	site := func(r *Route) { r.Files.Root = "/srv" }
	table := tableByName(t, nil, routeAt("app", "", "/", site), routeAt("git", "", "/git/", site, stripped),
		routeAt("admin", "", "/admin /git/admin /setup/index.php /a/report/index.html", officeOnly), routeAt("open", "", "/admin/open"),
		routeAt("old", "", "/old /index.html", func(r *Route) { r.Respond = Respond{Status: 301, Location: "/"} }),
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
			if got := table.Find([]byte(host), []byte("/"+path)).Guards; strings.Join(got, " ") != want {
				t.Errorf("%s has the guards %q, want %q", at, got, want)
			}
		}
	}
	table = tableByName(t, nil, routeAt("git", "", "/git/", stripped), routeAt("admin", "", "/git/admin", officeOnly))
	for _, path := range []string{`/git/..\admin`, "/git/..;/admin", "/git/a%2Fb%2Fc/../../admin"} {
		if got := table.Find(nil, []byte(path)).Guards; len(got) != 1 {
			t.Errorf("%s has the guards %q", path, got)
		}
	}
}

func TestStripPrefix_keepsTheRest(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]string{
		"/a/b": "/", "/a/b/": "/", "/a/b/c%2Fd//e": "/c%2Fd//e", "//%61/./b/%41": "/%41", "/a%2Fb%2fc": "/c", "/a/b//c": "//c",
	} {
		if got := StripPrefix([]byte(sent), "/a/b"); string(got) != want {
			t.Errorf("%s: got %s, want %s", sent, got, want)
		}
	}
}

func TestTable_hostsAndPathsAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	table := tableByName(t, nil, routeAt("list", "Bücher.example shop.example. *.b.test", "/a /b,c"), routeAt("star", "", "/api/*"),
		routeAt("cafe", "", "/café"), routeAt("dead", "", "/v1/*"), routeAt("v1", "", "/v1"))
	for at, want := range map[string]string{
		"xn--bcher-kva.example/a": "list", "shop.example/b,c/d": "list", "x.b.test/a": "list", "shop.example/b": "", "x/a": "",
		"x/api/x": "star", "x/apix": "", "x/caf%C3%A9/x": "cafe", "x/caf%c3%a9": "cafe", "x/café": "cafe", "x/v1/x": "v1", "x/v1/*": "dead",
	} {
		host, path, _ := strings.Cut(at, "/")
		if got := table.Match([]byte(host), []byte("/"+path)); got != want {
			t.Errorf("%s leads to %q, not %q", at, got, want)
		}
	}
}

func TestTable_rulesHoldAtAMembersOwnAddress(t *testing.T) {
	t.Parallel()
	table := tableByName(t, []string{"m1.test"}, routeAt("shop", "shop.test", "/"), routeAt("admin", "shop.test", "/admin", officeOnly))
	if got := table.Match([]byte("m1.test"), []byte("/admin/x")); got != "admin" {
		t.Errorf("got route %q", got)
	}
}

// FuzzFind compares the cleaning with the standard library's, and checks that no instance gets a
// path which it could take for a protected one.
func FuzzFind(f *testing.F) {
	for _, seed := range []string{"", "a/../admin/x", "%61dmin/%2e%2e/x", "code/./git/a/../b", "code/git/../../code/git/", "%", "a;b/..\\", "admin/open/.."} {
		f.Add(seed)
	}
	table := guardedTable(f)
	f.Fuzz(func(t *testing.T, rest string) {
		sent := []byte("/" + rest)
		m, clean := table.Find(nil, sent), CleanPath(sent)
		if got := CleanPath(m.Path); !bytes.Equal(got, clean) {
			t.Fatalf("%q is forwarded as %q", clean, got)
		}
		if got := m.Prefix + string(CleanPath(StripPrefix(m.Path, m.Prefix))); m.Route == "git" && got != string(clean) {
			t.Fatalf("%q is %q after strip_prefix", clean, got)
		}
		decoded, err := url.PathUnescape(string(m.Path))
		if err != nil {
			return
		}
		if want := path.Clean(decoded); trimSlash(want) != trimSlash(string(clean)) {
			t.Fatalf("cleaned to %q, want %q", clean, want)
		}
		for _, seen := range []string{string(m.Path), decoded, path.Clean(decoded)} {
			if strings.HasPrefix(seen, "/admin/x") && m.Route != "admin" && !slices.Contains(m.Guards, "admin") {
				t.Fatalf("%q passes as %q", sent, seen)
			}
		}
	})
}

func TestFind_boundsDotSegmentsInEveryReading(t *testing.T) {
	t.Parallel()
	guarded, plain := guardedTable(t), tableByName(t, nil, routeAt("app", "", "/"))
	for _, climb := range []string{"/a/..", "/a/%2e%2E", `\a\..`, "%2fa%2F.%2e", "/a/..;x", "%5ca%5c..", "/."} {
		most := []byte("/x" + strings.Repeat(climb, MaxDotSegments))
		if m := guarded.Find(nil, most); m.TooManyDots || m.Route != "app" || !guarded.IsCostly(most) {
			t.Errorf("%s at the limit: %+v", climb, m)
		}
		if m := guarded.Find(nil, append(most, climb...)); !m.TooManyDots || m.Route != "" {
			t.Errorf("%s above the limit: %+v", climb, m)
		}
		if got := plain.Match(nil, append(most, climb...)); got != "app" {
			t.Errorf("%s has the route %q where no path is cleaned", climb, got)
		}
	}
	if names := []byte(strings.Repeat("/.../..a/a..", 100)); guarded.Find(nil, names).TooManyDots {
		t.Error("names with dots count as dot segments")
	}
	if guarded.IsCostly([]byte("/a%20b")) || !guarded.IsCostly([]byte(strings.Repeat("/a;%2f", 1000))) {
		t.Error("only long paths and those with dot segments are too costly for an event loop")
	}
}

func TestFind_allocatesNothingForAPlainPath(t *testing.T) {
	table := tableByName(t, nil, routeAt("app", "", "/", func(r *Route) { r.Files.Root = "/srv" }), routeAt("admin", "", "/admin/report.csv", officeOnly))
	host, path := []byte("x"), []byte("/app.js.gz")
	if n := testing.AllocsPerRun(100, func() {
		table.Find(host, path)
		table.At(host, nil).PassesFileRules("", "/app.js.gz", func(Alias[string]) bool { return true })
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
