package route

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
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

func tableByName(t testing.TB, own []string, routes ...Route) *Table {
	t.Helper()
	report := func(option string, _ any, rule string) { t.Errorf("%s: %s", option, rule) }
	for i := range routes {
		routes[i].Normalize(report)
	}
	CheckRoutes(routes, report)
	return NewTable(routes, own)
}

// nameOf returns the name of a request's route, or "".
func nameOf(table *Table, host, path string) string {
	if r := table.Match([]byte(host), []byte(path)); r != nil {
		return r.Name
	}
	return ""
}

// excessOf returns how the search for the route of a path ends in an event loop, and in a goroutine.
func excessOf(table *Table, q *http1.Request) (inLoop, inGoroutine Excess) {
	site := table.For(q, false)
	site.Find(q.Path)
	inLoop = site.Excess()
	site.AllowWaiting()
	site.Find(q.Path)
	return inLoop, site.Excess()
}

func guardedTable(t testing.TB) *Table {
	return tableByName(t, nil, routeAt("app", "", "/"), routeAt("api", "", "/api"), routeAt("admin", "", "/admin/ /bücher/*", officeOnly),
		routeAt("open", "", "/admin/open"), routeAt("git", "", "/code/git/", stripped))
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
		if got := nameOf(table, host, "/"+path); got != want {
			t.Errorf("%s leads to %q, not %q", at, got, want)
		}
	}
}

func TestTable_rulesHoldAtAMembersOwnAddress(t *testing.T) {
	t.Parallel()
	table := tableByName(t, []string{"m1.test"}, routeAt("shop", "shop.test", "/"), routeAt("admin", "shop.test", "/admin", officeOnly))
	if got := nameOf(table, "m1.test", "/admin/x"); got != "admin" {
		t.Errorf("got route %q", got)
	}
}

func TestFind_boundsDotSegmentsInEveryReading(t *testing.T) {
	t.Parallel()
	guarded, plain := guardedTable(t), tableByName(t, nil, routeAt("app", "", "/"))
	excess := func(path string) (inLoop, inGoroutine Excess) {
		return excessOf(guarded, &http1.Request{Path: []byte(path)})
	}
	for _, climb := range []string{"/a/..", "/a/%2e%2E", `\a\..`, "%2fa%2F.%2e", "/a/..;x", "%5ca%5c..", "/."} {
		most := "/x" + strings.Repeat(climb, MaxDotSegments)
		if _, got := excess(most); got != NoExcess || nameOf(guarded, "", most) != "app" {
			t.Errorf("%s at the limit: %v", climb, got)
		}
		if _, got := excess(most + climb); got != TooManyDots || nameOf(guarded, "", most+climb) != "" {
			t.Errorf("%s above the limit: %v", climb, got)
		}
		if got := nameOf(plain, "", most+climb); got != "app" {
			t.Errorf("%s has the route %q where no path is cleaned", climb, got)
		}
	}
	if _, got := excess(strings.Repeat("/.../..a/a..", 100)); got != NoExcess {
		t.Error("names with dots count as dot segments")
	}
	for path, want := range map[string]Excess{"/a%20b": NoExcess, strings.Repeat("/a;%2f", 3000): NeedsWaiting} {
		if inLoop, later := excess(path); inLoop != want || later != NoExcess {
			t.Errorf("a path of %d bytes: %v in an event loop, then %v", len(path), inLoop, later)
		}
	}
}
