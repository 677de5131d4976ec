package route

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
)

const browser = "|User-Agent: Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"

// crawlers returns so many different names.
func crawlers(n int) (names []string) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		name := make([]byte, 3+rnd.IntN(4))
		for j := range name {
			name[j] = byte('a' + rnd.IntN(26))
		}
		names = append(names, fmt.Sprint(string(name), []string{"bot", "Spider", ""}[i%3], i))
	}
	return names
}

func onAgent(pattern string) func(*Route) {
	return func(r *Route) { r.When.Header, r.Respond.Status = option.Map{"User-Agent": "~(?i)" + pattern}, 403 }
}

func TestWork_isBoundedForEachPartOfARequest(t *testing.T) {
	t.Parallel()
	const costly = `[a-z]{1,200}[0-9]{3}`
	table := tableByName(t, nil, routeAt("site", "", "/"), routeAt("path", "x", "/", matching(costly, 0)), routeAt("agent", "x", "/", onAgent(costly)),
		routeAt("query", "x", "/", func(r *Route) { r.When.Query = option.Map{"q": "~" + costly} }))
	text := func(n int) string { return strings.Repeat("a1", n/2) }
	for request, want := range map[string][2]Excess{
		"GET /a/page?q=shoes|User-Agent: curl":           {NoExcess, NoExcess},
		"GET /" + text(2000):                             {NeedsWaiting, NoExcess},
		"GET /" + text(30000):                            {NeedsWaiting, TargetTooLong},
		"GET /?q=" + text(30000):                         {NeedsWaiting, TargetTooLong},
		"GET /?" + strings.Repeat("q=a1&", 9000):         {NeedsWaiting, TargetTooLong},
		"GET /|User-Agent: " + text(30000):               {NeedsWaiting, HeadersTooLong},
		"GET /|User_Agent: " + text(30000):               {NeedsWaiting, HeadersTooLong},
		"GET /|Cookie: " + text(30000):                   {NoExcess, NoExcess},
		"GET /" + text(30000) + "|Host: other" + browser: {NoExcess, NoExcess},
	} {
		if inLoop, later := excessOf(table, parseRequest(t, request)); [2]Excess{inLoop, later} != want {
			t.Errorf("%.30s… (%d bytes): %v, then %v", request, len(request), inLoop, later)
		}
	}
}

func TestWork_rejectsNoBrowserWithinTheLimitsOfAConfiguration(t *testing.T) {
	t.Parallel()
	routes := []Route{routeAt("site", "", "/")}
	for i := range maxPatterns {
		routes = append(routes, routeAt(fmt.Sprint("r", i), "", "/", matching(fmt.Sprintf(`[^/]{1,%d}[^a-z]{20}`, i+1), 0)))
	}
	if _, excess := excessOf(tableByName(t, nil, routes...), parseRequest(t, "GET /blog/2026/12/an-ordinary-title-of-an-article?page=2"+browser)); excess != NoExcess {
		t.Error(excess)
	}
}

func TestWork_aListOfCrawlersCostsABrowserLittle(t *testing.T) {
	t.Parallel()
	names := crawlers(500)
	table := tableByName(t, nil, routeAt("site", "", "/"), routeAt("a", "x", "/", onAgent(strings.Join(names[:250], "|"))), routeAt("b", "x", "/", onAgent(strings.Join(names[250:], "|"))))
	for request, most := range map[string]int{"GET /" + browser: 500, "GET /|Host: other" + browser: 0} {
		q := parseRequest(t, request)
		if site := siteFor(table, q); site.Find(q.Path).Name != "site" || site.headerWork > most {
			t.Errorf("%s costs %d", request, site.headerWork)
		}
	}
	wantRoutes(t, table, map[string]string{"GET /" + browser + " " + strings.ToUpper(names[7]): "a", "GET /|User-Agent: " + names[499] + "/2": "b"})
}

func TestWork_evaluatesAConditionOnceForEachQuery(t *testing.T) {
	t.Parallel()
	table := tableByName(t, nil, routeAt("site", "", "/"), routeAt("agent", "", "/", onAgent(`^[a-z]+$`)), routeAt("id", "", "/", func(r *Route) { r.When.Query = option.Map{"id": "1"} }))
	site := siteFor(table, parseRequest(t, "GET /"+browser))
	site.Matching([]byte("/"), nil)
	once := site.headerWork
	for i := range 10 {
		if hits := site.Matching(fmt.Append(nil, "/", i), fmt.Append(nil, "id=", i)); (hits[0].Name == "id") != (i == 1) || site.headerWork != once {
			t.Errorf("id=%d gets %s, and the header has cost %d instead of %d", i, hits[0].Name, site.headerWork, once)
		}
	}
}

func TestCondition_knowsOtherReadings(t *testing.T) {
	t.Parallel()
	table := tableByName(t, nil,
		routeAt("query", "", "/q", func(r *Route) { r.When.Query = option.Map{"rest_route": "a"} }),
		routeAt("header", "", "/h", func(r *Route) { r.When.Header = option.Map{"X-Debug": "a"} }),
		routeAt("missing", "", "/m", func(r *Route) { r.When.Header = option.Map{"X-Debug": ""} }))
	for want, all := range map[Met][]string{
		AlwaysMet: {"/q?rest_route=a", "/q?rest%5Froute=a&x=b&rest.route=a", "/h|x-debug: a", "/m"},
		IsMet:     {"/q?rest_route=a&rest_route=b", "/q?rest_route=a&+rest_route=b", "/h|X-Debug: a|X_Debug: b", "/m|X_Debug: a"},
		MayBeMet: {
			"/q?rest.route=a", "/q?%20rest_route=a", "/q?rest+route=a", "/q?rest[route=a", "/q?rest_route[]=a", "/q?rest_route%5Bx%5D=a", "/q?rest_route%00x=a",
			"/q?REST_route=a", "/q?[rest_route]=a", "/q?x=1;rest_route=a", "/q?rest_route=a;x", "/h|X_Debug: a", "/h|x.debug: a|X-Debug: b",
		},
		NotMet: {"/q", "/q?rest_routes=a", "/q?_rest_route=a", "/q?restroute=a", "/q?x[rest_route]=a", "/q?rest.route=b", "/h|XxDebug: a", "/m|X-Debug: a"},
	} {
		for _, request := range all {
			q, got := parseRequest(t, "GET "+request), NotMet
			if hits := siteFor(table, q).Matching(q.Path, q.Query); len(hits) > 0 {
				got = hits[0].Met
			}
			if got != want {
				t.Errorf("%s: got %d, want %d", request, got, want)
			}
		}
	}
}

// FuzzValues checks that no query or header breaks a condition, and that a value of the right name always counts.
func FuzzValues(f *testing.F) {
	f.Add("a[b]=%;c&%5b=[[", "X_a")
	table := tableByName(f, nil, routeAt("a", "", "/", func(r *Route) { r.When.Query, r.When.Header = option.Map{"a_b": "~^x"}, option.Map{"X-A": ""} }))
	f.Fuzz(func(t *testing.T, query, header string) {
		q := parseRequest(t, "GET /|Other: 1")
		q.Query, q.Fields.Fields[0].Name = []byte(query+"&a_b=x"), []byte(header)
		if site := siteFor(table, q); site.Find(q.Path).Entry == nil && site.Excess() == NoExcess && !strings.EqualFold(header, "x-a") {
			t.Errorf("%q hides a parameter", query)
		}
	})
}

func TestCondition_findsEachParameterByItsOwnName(t *testing.T) {
	t.Parallel()
	for name, sent := range map[string][]string{
		"a[b]": {"a[b]", "a%5Bb%5D"}, "a[b": {"a[b", "a[%62", "a%5bb"}, "a%b": {"a%b", "a%25b"}, "a+b": {"a%2Bb"}, "a b": {"a+b", "a%20b"}, "_": {"_", "%5F"}, "é": {"é", "%C3%A9"},
	} {
		table := tableByName(t, nil, routeAt("site", "", "/"), routeAt("a", "", "/", func(r *Route) { r.When.Query = option.Map{name: "1"} }))
		for _, spelling := range sent {
			wantRoutes(t, table, map[string]string{"GET /?" + spelling + "=1": "a", "GET /?x" + spelling + "=1": "site"})
		}
	}
}
