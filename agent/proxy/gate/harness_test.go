package gate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func routeAt(name, host, path string, change ...func(*route.Route)) route.Route {
	r := route.DefaultRoute(name)
	r.Host, r.Path = host, path
	for _, c := range change {
		c(&r)
	}
	return r
}

func officeOnly(r *route.Route) { r.Allow = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} }
func stripped(r *route.Route)   { r.StripPrefix = true }
func exactly(r *route.Route)    { r.Exact = true }

func matching(pattern string, order int) func(*route.Route) {
	return func(r *route.Route) { r.Pattern, r.Order = pattern, order }
}

func onMethod(methods ...string) func(*route.Route) {
	return func(r *route.Route) { r.When.Method = methods }
}

func tableOf(t testing.TB, routes ...route.Route) *route.Table {
	t.Helper()
	report := func(option string, _ any, rule string) { t.Errorf("%s: %s", option, rule) }
	for i := range routes {
		routes[i].Normalize(report)
	}
	route.CheckRoutes(routes, report)
	return route.NewTable(routes, nil)
}

func guardedTable(t testing.TB) *route.Table {
	return tableOf(t, routeAt("app", "", "/"), routeAt("api", "", "/api"), routeAt("admin", "", "/admin/ /bücher/*", officeOnly),
		routeAt("open", "", "/admin/open"), routeAt("git", "", "/code/git/", stripped))
}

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

// judgement has the route of a request, its path for the instance, and the other routes that could refuse it.
type judgement struct {
	Route, Prefix string
	Path          []byte
	Guards        []string
}

func judged(table *route.Table, q *http1.Request) judgement {
	site := table.For(q, false)
	site.AllowWaiting()
	m := site.Find(q.Path)
	if m.Entry == nil {
		return judgement{Path: q.Path}
	}
	var g Gate
	g.Begin(Request{Site: &site, Route: m, Query: q.Query, Checks: noMore{}})
	g.collect(nil)
	j := judgement{Route: m.Name, Prefix: m.Prefix, Path: m.Sent}
	for _, d := range g.demands {
		if d.Index != m.Index && slices.ContainsFunc(rulesInOrder[:], func(rule func(*Gate, *demand) error) bool { return rule(&g, &d) != nil }) {
			j.Guards = append(j.Guards, d.Name)
		}
	}
	return j
}

// wantRoutes compares the route and the guards of each request.
func wantRoutes(t *testing.T, table *route.Table, all map[string]string) {
	t.Helper()
	for text, want := range all {
		j := judged(table, parseRequest(t, text))
		if got := strings.Join(append([]string{j.Route}, j.Guards...), " "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
