package gate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// recorder is Checks that let everybody pass, unless they are told to fail once.
type recorder struct {
	calls   []string
	failure error
}

func (r *recorder) note(call string) error {
	if err := r.failure; err != nil && !strings.HasPrefix(call, "count") {
		r.failure = nil
		return err
	}
	r.calls = append(r.calls, call)
	return nil
}

func (r *recorder) Count(e *route.Entry) error         { return r.note("count " + e.Name) }
func (r *recorder) CheckPassword(e *route.Entry) error { return r.note("password " + e.Name) }

func (r *recorder) Ask(_ *route.Entry, path string, query []byte) error {
	return r.note(fmt.Sprintf("ask %s?%s", path, query))
}

// begin has a gate begin with a request.
func begin(g *Gate, site *route.Site, table *route.Table, q *http1.Request, checks Checks) {
	*site = table.For(q, false)
	site.AllowWaiting()
	g.Begin(Request{Site: site, Route: site.Find(q.Path), Query: q.Query, Service: resolve.Service{Exists: true, MayServeFiles: true}, Checks: checks})
}

func withRoot(r *route.Route) { r.Files.Root = "/srv" }

func TestGate_remembersWhatHasPassed(t *testing.T) {
	t.Parallel()
	table := tableOf(t, routeAt("site", "", "/", withRoot, func(r *route.Route) {
		r.RateLimit.Requests, r.BasicAuth.File, r.ForwardAuth.URL = 1, "/users", "http://sso"
	}))
	var g Gate
	var site route.Site
	checks := &recorder{failure: resolve.ErrWouldBlock}
	begin(&g, &site, table, parseRequest(t, "GET /link?a"), checks)
	if err := g.Admit(); !errors.Is(err, resolve.ErrWouldBlock) {
		t.Fatal(err)
	}
	target := resolve.Target{Query: g.Query, Places: []resolve.Place{resolve.NewPlace(&site, g.Route.Entry, files.Place{Name: "/link", Real: "/file"}, "/link")}}
	err := g.Admit()
	permit, later := g.Authorize(&target)
	if err := errors.Join(err, later); err != nil || permit.Target() != &target || !permit.IsPrivate() {
		t.Fatal(err)
	}
	if got := strings.Join(checks.calls, ", "); got != "count site, password site, ask /link?a, ask /file?a" {
		t.Error(got)
	}
}

func TestPermit_zeroValuePermitsNothing(t *testing.T) {
	t.Parallel()
	defer func() {
		if recover() == nil {
			t.Error("it has a target")
		}
	}()
	Permit{}.Target()
}

func TestAdmit_noConditionLiftsARule(t *testing.T) {
	t.Parallel()
	refuses := func(r *route.Route) { r.Respond.Status = 403 }
	when := func(name, value string, order int) func(*route.Route) {
		return func(r *route.Route) { r.When.Query, r.Order = option.Map{name: value}, order }
	}
	wantRoutes(t, tableOf(t,
		routeAt("site", "", "/"), routeAt("text", "", "/", matching(`[.]txt$`, 0), refuses), routeAt("data", "", "/data", refuses),
		routeAt("canary", "", "/vendor /data/v2", when("canary", "1", 0)), routeAt("hosted", "b.test", "/", when("canary", "1", 0)),
		routeAt("debug", "", "/", when("x_debug", "1", 0), officeOnly), routeAt("view", "", "/", when("do", "view", -1)),
	), map[string]string{
		"GET /vendor/a.txt?canary=1": "canary text", "GET /a.txt?canary=1|Host: b.test": "hosted text", "GET /data/a?canary=1|Host: b.test": "hosted data",
		"GET /data/v2/a?canary=1": "canary", "GET /?x.debug=1": "site debug", "GET /vendor?canary=1&+x_debug=1": "canary debug",
		"GET /a.txt?do=view": "view", "GET /a.txt?do=view&do=edit": "view text", "GET /a.txt?do=view&+do=edit": "view text", "GET /a.txt?+do=view": "text",
	})
}

func TestAdmit_allocatesNothingForAPlainPath(t *testing.T) {
	table := tableOf(t, routeAt("app", "", "/", withRoot), routeAt("admin", "", "/admin/report.csv /setup/index.php", officeOnly),
		routeAt("bots", "", "/", officeOnly, func(r *route.Route) { r.When.Header = option.Map{"User-Agent": "~(?i)bot|spider"} }))
	var g Gate
	var site route.Site
	for _, request := range []string{"GET /app.js.gz", "GET /docs/|User-Agent: Firefox", "GET /index.php/cart?a=1"} {
		q := parseRequest(t, request)
		site = table.For(q, false)
		site.Find(q.Path)
		if n := testing.AllocsPerRun(100, func() { // it keeps its site's memory, which a pool may drop at any time
			g.Begin(Request{Site: &site, Route: site.Find(q.Path), Query: q.Query})
			if err := g.Admit(); err != nil {
				t.Fatal(err)
			}
		}); n != 0 {
			t.Errorf("%s: %v allocations", request, n)
		}
	}
}

// BenchmarkCostliest shows the most time that routes and rules take for a request, whether or not it is then refused.
func BenchmarkCostliest(b *testing.B) {
	words := func(n int) (all string) {
		for i := range n {
			all += fmt.Sprint("word", i, "-")
		}
		return all
	}
	many := func(n int, change func(r *route.Route, i int)) *route.Table {
		routes := []route.Route{routeAt("site", "", "/", withRoot), routeAt("admin", "", "/admin", officeOnly)}
		for i := range n {
			routes = append(routes, routeAt(fmt.Sprint("r", i), "", "/", officeOnly, func(r *route.Route) { change(r, i) }))
		}
		return tableOf(b, routes...)
	}
	patterns := func(n int, format string) *route.Table {
		return many(n, func(r *route.Route, i int) { r.Pattern = fmt.Sprintf(format, i) })
	}
	agents := many(100, func(r *route.Route, i int) {
		r.When.Header = option.Map{"User-Agent": fmt.Sprintf("~(?i)word%d.*x", i)}
	})
	parameters := many(900, func(r *route.Route, i int) { r.When.Query = option.Map{fmt.Sprint("p", i): "1"} })
	scripts := tableOf(b, routeAt("admin", "", "/admin", officeOnly), routeAt("site", "", "/", withRoot, func(r *route.Route) {
		for i := range 50 {
			r.FastCGI.Scripts = append(r.FastCGI.Scripts, fmt.Sprintf("/**/s%d/*.php", i))
		}
	}))
	for name, tc := range map[string]struct {
		table   *route.Table
		request func(size int) string
	}{
		"900 patterns":     {patterns(900, `(?i)word%d.*[.]x$`), func(n int) string { return "/" + strings.Repeat(words(900), 10)[:n] + ".x.bak.old.gz" }},
		"wide pattern":     {patterns(1, `(?i)[\pL\pN]{1,300}[.]x%d`), func(n int) string { return "/.x0" + strings.Repeat("a", n) }},
		"repeated letters": {patterns(20, `(?i)(k|kk|kkk|k?kkkk)+x%d`), func(n int) string { return "/x0x1x2x3x4x5x6x7x8x9" + strings.Repeat("\u212a", n/3) }},
		"dots and header": {agents, func(n int) string {
			return strings.Repeat("/a/..", 39) + `/;\%2f|User-Agent: ` + strings.Repeat(words(100), 99)[:n]
		}},
		"readings": {agents, func(n int) string { return "/" + strings.Repeat("a.php/", n/6) + strings.Repeat("a/../", 39) + `;\%2f` }},
		"scripts": {scripts, func(n int) string {
			return strings.Repeat("/a.php", n/8) + "/b;c%5Cd%2Fe" + strings.Repeat("/x/..", 39)
		}},
		"parameters": {parameters, func(n int) string { return "/?" + strings.Repeat("[;%5b&", n/6) }},
	} {
		for _, size := range []int{250, 1000, 2500, 8000, 60000} {
			q := parseRequest(b, "GET "+tc.request(size))
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
				var g Gate
				var site route.Site
				for b.Loop() {
					if begin(&g, &site, tc.table, q, nil); g.Route.Entry != nil {
						_ = g.Admit() // only the time counts
					}
				}
				b.ReportMetric(float64(site.Excess()), "excess")
			})
		}
	}
}
