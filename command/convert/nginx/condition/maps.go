package condition

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// ByMaps answers requests separately for each value that maps give the variables in some texts, since a route has fixed options. nginx reads
// the first texts at once, and the later ones perhaps after a fallback. A variable stays unknown where no routes can have its values.
func ByMaps(r request.Request, now, later []string, respond answer.Way) []answer.Answer {
	names := tmpl.NamesIn(strings.Join(now, " "))
	for _, name := range tmpl.NamesIn(strings.Join(later, " ")) {
		if r.Site.Maps[name] == nil || !mayGetOtherValue(r, name) {
			names = append(names, name)
		}
	}
	isOfPattern := func(name string) bool { return tmpl.IsCapture(name) || tmpl.Capture.MatchString(r.Variables[name]) }
	usesCaptures := tmpl.Capture.MatchString(r.URI+r.Query) || slices.ContainsFunc(names, isOfPattern)
	return splitValues(r, slices.DeleteFunc(site.Unique(names), func(name string) bool {
		return r.Site.Maps[name] == nil || r.Site.Maps[name].IsVolatile || usesCaptures && r.Site.HasExpressions(name)
	}), respond)
}

// splitValues follows the requests for each value of the first map, and then of the others.
func splitValues(r request.Request, names []string, respond answer.Way) []answer.Answer {
	if len(names) == 0 {
		return respond(r)
	}
	name, m := names[0], r.Site.Maps[names[0]]
	withoutValue := func(r request.Request) []answer.Answer { return splitValues(r, names[1:], respond) }
	needed := max(r.MapRoutes, 1) * routesFor(r, m)
	if r.ValueOf(name) != tmpl.Unknown(name) || needed > r.Site.MaxRoutesOfAnswer() {
		return withoutValue(r)
	}
	withValue := func(r request.Request) []answer.Answer {
		if r.Site.HasExpressions(name) { // it depends on the directive whether nginx has tried them yet
			r = r.WithLostCaptures()
		}
		return splitValues(r, names[1:], respond)
	}
	r.MapRoutes = needed
	return testMap(r, name, m, site.Test{IsAny: true}, withValue, func(request.Request) []answer.Answer { return nil }, withoutValue)
}

// routesFor returns about how many routes the values of a map need. One list in when.raw takes all lines with the same value.
func routesFor(r request.Request, m *site.Map) int {
	if mapsInKey(r, m) != nil { // those maps count for themselves
		return 1
	}
	if r.RawPart(r.KeyOf(m)) == "" {
		return len(m.Literals) + len(m.Regexes) + 1
	}
	routes := len(m.Values) + 1
	for i, e := range m.Regexes {
		if i == 0 || e.Value != m.Regexes[i-1].Value {
			routes++
		}
	}
	return routes
}

// testMap follows the requests for which a map's variable passes a test, and then the others.
func testMap(r request.Request, name string, m *site.Map, t site.Test, then, otherwise, unsure answer.Way) []answer.Answer {
	if r.Maps++; r.Maps > site.MaxMaps || r.Conv.IsSpent(m.Directive) {
		return unsure(r)
	}
	fails := func(e site.Entry) bool {
		passes, _ := t.Result(e.Value)
		return !passes && !e.IsLiteral
	}
	if _, hasCaptures := r.Variables["1"]; hasCaptures && slices.ContainsFunc(m.Regexes, fails) { // an expression that matches replaces them
		r = r.WithLostCaptures()
	}
	compare := func(r request.Request) []answer.Answer {
		return ByTest(r, r.Variables[name], t, then, otherwise, unsure)
	}
	if inner := mapsInKey(r, m); inner != nil && (t.IsAny || tmpl.UnknownName(r.KeyOf(m)) == "") {
		return splitValues(r, inner, func(r request.Request) []answer.Answer {
			if value, ok := request.LookUp(r, m); ok {
				return compare(r.Set(name, value))
			}
			if r.Lead(r.KeyOf(m)) == "" { // it may be empty, and then nginx tries no expression
				return unsure(r)
			}
			return splitMap(r, name, m, compare, unsure)
		})
	}
	if settings := request.SettingsOf(r, tmpl.Unknown(name)); settings != nil {
		return BySettings(r, name, settings, t, then, otherwise, unsure)
	}
	return splitMap(r, name, m, compare, unsure)
}

// splitMap follows the requests for each line of a map, with the variable set to its value.
func splitMap(r request.Request, name string, m *site.Map, then, unsure answer.Way) []answer.Answer {
	source, entries := r.KeyOf(m), m.Regexes
	switch {
	case m.IsOpaque, m.Directive.Name == "geo": // request.SettingsOf has its networks, if the client's address is known
		return unsure(r)
	case m.IsOfPaths() && r.URI == tmpl.Path && (source == tmpl.Path || source == tmpl.Target || r.Exact):
		if r.Zone == "/" {
			r.Conv.Log.Report(m.Directive, "a key matches a path only in its own case, and with any query; one with a query or an escape never matches: give these a route with when.raw")
		}
		if value, ok := m.ByKey[site.LowerASCII(r.Zone)]; ok && r.Exact {
			return then(r.Set(name, r.Expand(value)))
		}
	case source == r.URI:
		entries = slices.Concat(r.Conv.JoinedLiterals(m), entries)
	default:
		entries = slices.Concat(m.Literals, entries)
	}
	if len(entries) > site.MaxEntries {
		return unsure(r)
	}
	var from func(r request.Request, at int) []answer.Answer
	from = func(r request.Request, at int) []answer.Answer {
		if at == len(entries) {
			return then(r.Set(name, r.Expand(m.Otherwise)))
		}
		e := entries[at]
		matches := func(r request.Request) []answer.Answer {
			if e.IsRegex && !e.IsLiteral && e.Regex != nil && e.Regex.NumSubexp() == 0 {
				r = r.WithoutCaptures()
			}
			return then(r.Set(name, r.Expand(e.Value)))
		}
		return ByTest(r, source, e.Test, matches, func(r request.Request) []answer.Answer { return from(r, at+1) }, unsure)
	}
	return from(r, 0)
}

// mapsInKey returns the variables of other maps that a map's key still depends on.
func mapsInKey(r request.Request, m *site.Map) (names []string) {
	for _, found := range tmpl.Mark.FindAllString(r.KeyOf(m), -1) {
		if name, inner := r.Site.MapOf(found); inner != nil && !inner.IsVolatile && r.Server.FirstSets[name] == nil {
			names = append(names, name)
		}
	}
	return site.Unique(names)
}

// steady finds the variables that keep their value when a request gets another path or an error page.
var steady = regexp.MustCompile(`^(http_|cookie_|(\d|host|https|scheme|request_uri|request_id|(binary_)?remote_addr|server_(name|port|protocol))$)`)

// mayGetOtherValue reports whether a request may change before nginx looks up a map for it. nginx keeps the first value, also
// if it was for the subrequest of auth_request.
func mayGetOtherValue(r request.Request, name string) bool {
	s := r.Scope
	getsPage := showsHeadersOfPage(s)
	getsQuery := getsPage || s.IsOn("auth_request")
	return slices.ContainsFunc(r.Site.VariablesIn("$"+name), func(used string) bool {
		switch {
		case r.Server.FirstSets[used] != nil:
		case r.Site.Maps[used] != nil, steady.MatchString(used):
			return false
		case used == "request_method":
			return getsPage
		case request.IsOfQuery(used):
			return getsQuery || s.FallsBack() && !slices.Contains(r.Unread, name)
		}
		return getsQuery || s.FallsBack() || triesDirectories(s) && r.Patterns.Overlap(r.Paths(), r.Pattern, request.DirectoryPath)
	})
}

// showsHeadersOfPage reports whether an error may lead to a page that gets a location's added headers.
func showsHeadersOfPage(s *site.Scope) bool {
	isAlways := func(d *site.Directive) bool { return d.Arg(2) == "always" }
	return slices.ContainsFunc(s.All("error_page"), func(d *site.Directive) bool {
		_, status := site.PageOf(d)
		return status != "" || slices.ContainsFunc(s.All("add_header"), isAlways)
	})
}

// triesDirectories reports whether a scope lets a directory get its index.
func triesDirectories(s *site.Scope) bool {
	tries := s.Own["try_files"]
	endsInSlash := func(name string) bool { return strings.HasSuffix(name, "/") }
	return s.HandlerInForce() == nil && (tries == nil || slices.ContainsFunc(tries[0].Args, endsInSlash))
}
