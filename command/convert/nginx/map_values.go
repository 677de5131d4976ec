package nginx

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A route has fixed options. So if an answer uses the variable of a map, each of its values gets a route.

// anyValue is the test that every value passes.
var anyValue = test{isAny: true}

// byMaps answers requests separately for each value that maps give the variables in some texts. nginx reads the first texts
// at once, and the later ones perhaps after a fallback. A variable stays unknown where no routes can have its values.
func byMaps(r request, now, later []string, respond way) []answer {
	names := namesIn(strings.Join(now, " "))
	for _, name := range namesIn(strings.Join(later, " ")) {
		if r.site.maps[name] == nil || !mayGetOtherValue(r, name) {
			names = append(names, name)
		}
	}
	isOfPattern := func(name string) bool { return isCapture(name) || capture.MatchString(r.variables[name]) }
	usesCaptures := capture.MatchString(r.uri+r.query) || slices.ContainsFunc(names, isOfPattern)
	return splitValues(r, slices.DeleteFunc(unique(names), func(name string) bool {
		return r.site.maps[name] == nil || r.site.maps[name].isVolatile || usesCaptures && r.site.hasExpressions(name)
	}), respond)
}

// splitValues follows the requests for each value of the first map, and then of the others.
func splitValues(r request, names []string, respond way) []answer {
	if len(names) == 0 {
		return respond(r)
	}
	name, m := names[0], r.site.maps[names[0]]
	withoutValue := func(r request) []answer { return splitValues(r, names[1:], respond) }
	needed := max(r.mapRoutes, 1) * routesFor(r, m)
	if r.valueOf(name) != unknown(name) || needed > r.site.maxRoutesOfAnswer() {
		return withoutValue(r)
	}
	withValue := func(r request) []answer {
		if r.site.hasExpressions(name) { // it depends on the directive whether nginx has tried them yet
			r = r.withLostCaptures()
		}
		return splitValues(r, names[1:], respond)
	}
	r.mapRoutes = needed
	return testMap(r, name, m, anyValue, withValue, func(request) []answer { return nil }, withoutValue)
}

// steady finds the variables that keep their value when a request gets another path or an error page.
var steady = regexp.MustCompile(`^(http_|cookie_|(\d|host|https|scheme|request_uri|request_id|(binary_)?remote_addr|server_(name|port|protocol))$)`)

// mayGetOtherValue reports whether a request may change before nginx looks up a map for it. nginx keeps the first value, also
// if it was for the subrequest of auth_request.
func mayGetOtherValue(r request, name string) bool {
	s := r.scope
	getsPage := s.showsHeadersOfPage()
	getsQuery := getsPage || s.isOn("auth_request")
	return slices.ContainsFunc(r.site.variablesIn("$"+name), func(used string) bool {
		switch {
		case r.server.firstSets[used] != nil:
		case r.site.maps[used] != nil, steady.MatchString(used):
			return false
		case used == "request_method":
			return getsPage
		case isOfQuery(used):
			return getsQuery || s.fallsBack() && !slices.Contains(r.unread, name)
		}
		return getsQuery || s.fallsBack() || s.triesDirectories() && r.patterns.Overlap(r.paths(), r.pattern, directoryPath)
	})
}

// onlyInHeaders returns the variables of maps for the query that a location uses in its headers, and that nginx has not
// read before: neither on the request's way, nor for the location's earlier texts.
func onlyInHeaders(r request, headers, earlier []string) []string {
	read := r.site.variablesIn(strings.Join(earlier, " "))
	return slices.DeleteFunc(r.site.variablesIn(strings.Join(headers, " ")), func(name string) bool {
		_, hasValue := r.variables[name]
		return r.site.maps[name] == nil || hasValue || slices.Contains(read, name) || !slices.ContainsFunc(r.site.variablesIn("$"+name), isOfQuery)
	})
}

func isOfQuery(name string) bool { return usualName(name) == "args" || strings.HasPrefix(name, "arg_") }

// withoutUnread forgets the values that only the headers of the last location would have had.
func (r request) withoutUnread() request {
	if len(r.unread) > 0 {
		r.variables = maps.Clone(r.variables)
		maps.DeleteFunc(r.variables, func(name, _ string) bool { return slices.Contains(r.unread, name) })
		r.unread = nil
	}
	return r
}

// showsHeadersOfPage reports whether an error may lead to a page that gets a location's added headers.
func (s *scope) showsHeadersOfPage() bool {
	isAlways := func(d *directive) bool { return d.Arg(2) == "always" }
	return slices.ContainsFunc(s.all("error_page"), func(d *directive) bool {
		_, status := pageOf(d)
		return status != "" || slices.ContainsFunc(s.all("add_header"), isAlways)
	})
}

// fallsBack reports whether a scope's try_files ends in another path or a named location.
func (s *scope) fallsBack() bool {
	tries := s.own["try_files"]
	return tries != nil && !strings.HasPrefix(tries[0].Arg(max(len(tries[0].Args)-1, 0)), "=")
}

// triesDirectories reports whether a scope lets a directory get its index.
func (s *scope) triesDirectories() bool {
	tries := s.own["try_files"]
	endsInSlash := func(name string) bool { return strings.HasSuffix(name, "/") }
	return s.handlerInForce() == nil && (tries == nil || slices.ContainsFunc(tries[0].Args, endsInSlash))
}

// hasExpressions reports whether looking up a map may replace a request's captures.
func (all *Site) hasExpressions(name string) bool {
	return slices.ContainsFunc(all.variablesIn("$"+name), func(used string) bool {
		m := all.maps[used]
		return m != nil && len(m.regexes) > 0 && !m.regexes[len(m.regexes)-1].isLiteral
	})
}

// routesFor returns about how many routes the values of a map need. One list in when.raw takes all lines with the same value.
func routesFor(r request, m *mapping) int {
	if mapsInKey(r, m) != nil { // those maps count for themselves
		return 1
	}
	if r.rawPart(r.keyOf(m)) == "" {
		return len(m.literals) + len(m.regexes) + 1
	}
	routes := len(m.values) + 1
	for i, e := range m.regexes {
		if i == 0 || e.value != m.regexes[i-1].value {
			routes++
		}
	}
	return routes
}

// maxRoutesOfAnswer returns how many routes maps may make of one. They may do that everywhere, and a configuration has a limit of routes.
func (all *Site) maxRoutesOfAnswer() int {
	const mostRoutes = 1000
	return min(maxEntries, mostRoutes/(all.answeringLines+1))
}

// headerTexts returns the values of the response headers in force.
func (s *scope) headerTexts() (texts []string) {
	for _, d := range s.all("add_header") {
		texts = append(texts, d.Arg(1))
	}
	return append(texts, s.last("expires").Arg(0))
}

// guardTexts returns the arguments of the login and the keys of the rate limits in force.
func (all *Site) guardTexts(s *scope) []string {
	texts := []string{s.last("auth_basic").Arg(0), s.last("auth_basic_user_file").Arg(0)}
	for _, d := range s.all("limit_req") {
		zone, _ := d.Option("zone")
		texts = append(texts, all.rates[zone].Arg(0))
	}
	return texts
}

// contentTexts returns the arguments that choose a request's files or service, and what that gets.
func contentTexts(r request) []string {
	handler := r.scope.handlerInForce()
	texts := []string{handler.Arg(0)}
	if handler != nil && handler.Name == "proxy_pass" {
		for _, d := range r.scope.all("proxy_set_header") {
			if name := strings.ToLower(d.Arg(0)); !slices.Contains(fixedHeaders, name) && !r.site.isReplaced(name, r.expand(d.Arg(1))) {
				texts = append(texts, d.Arg(1))
			}
		}
		return texts
	}
	for _, d := range r.scope.own["try_files"] {
		texts = append(texts, d.Args...)
	}
	if handler != nil {
		for _, d := range r.scope.all("fastcgi_param") {
			texts = append(texts, d.Arg(1))
		}
	}
	return append(texts, r.scope.last("root").Arg(0))
}
