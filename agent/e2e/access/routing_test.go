package access

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/gohcl"
)

// This file models which routes a request meets: "Patterns and conditions" in routing.md.
// The paths of its requests are decoded and cleaned.

// match is a route with the host and the path by which it covers a request.
type match struct {
	*route
	host, prefix string
}

// rank puts exact routes first, then those with a pattern or condition, and then the plain one.
func (m match) rank() int {
	switch {
	case m.Exact && m.isConditional():
		return 0
	case m.Exact:
		return 1
	case m.isConditional():
		return 2
	}
	return 3
}

func (m match) hostRank() int {
	if strings.HasPrefix(m.host, "*") {
		return 1
	} else if m.host == "" {
		return 2
	}
	return 0
}

// dir returns the prefix without a final slash.
func (m match) dir() string { return strings.TrimSuffix(m.prefix, "/") }

// covering returns the routes for a host and path, whatever their conditions, in the order of routing.
func (s *site) covering(r request) (matches []match) {
	for _, route := range s.routes {
		for _, host := range route.hosts {
			for _, prefix := range route.paths {
				if hostMatches(host, r.host) && pathMatches(route, prefix, r.path) {
					matches = append(matches, match{route, host, prefix})
				}
			}
		}
	}
	slices.SortFunc(matches, func(a, b match) int {
		return cmp.Or(a.hostRank()-b.hostRank(), len(b.dir())-len(a.dir()), a.rank()-b.rank(), a.Order-b.Order, compareLast(a, b))
	})
	return matches
}

func compareLast(a, b match) int {
	if a.isConditional() {
		return cmp.Compare(a.name, b.name)
	}
	return len(b.prefix) - len(a.prefix)
}

func hostMatches(pattern, host string) bool {
	suffix, isWildcard := strings.CutPrefix(pattern, "*")
	return pattern == "" || pattern == host || isWildcard && strings.HasSuffix(host, suffix)
}

func pathMatches(r *route, prefix, path string) bool {
	if r.Exact {
		return path == prefix
	}
	return isBelow(path, prefix) && len(path) >= len(prefix) && r.pattern.MatchString(path)
}

// chosen returns the route that handles a request. Its route is nil if there is none.
func (s *site) chosen(r request) match {
	for _, m := range s.covering(r) {
		if m.When.isMet(r, asWritten) {
			return m
		}
	}
	return match{}
}

// guards returns the routes whose rules a request has to pass: all that might get it, apart from
// those to which an earlier one is an exception.
func (s *site) guards(r request) (guards []match) {
	var exceptions []match
	for _, m := range s.covering(r) {
		if !m.When.isMet(r, anyReading) || slices.ContainsFunc(exceptions, func(e match) bool { return e.isExceptionTo(m) }) {
			continue
		}
		guards = append(guards, m)
		if m.When.isMet(r, everyReading) {
			exceptions = append(exceptions, m)
		}
	}
	return guards
}

// delivers reports whether a route gives clients what another one does: its application, or with isFile one of its files.
func (s *site) delivers(m, own match, isFile bool) bool {
	hasSameRoot := m.Files.Root == own.Files.Root
	isOneApp := s.services[own.Service] != fastCGI || hasSameRoot || m.Files.Root == "" || own.Files.Root == ""
	return m.route == own.route || m.Respond == nil && (isFile && hasSameRoot && m.Files.Root != "" || m.Service == own.Service && isOneApp)
}

// liftedGuards returns the routes whose rules hold for a name only because its exceptions deliver something else than the
// request gets. own is the route of the request.
func (s *site) liftedGuards(r request, own match, isFile bool) []match {
	if chosen := s.chosen(r); own.route == nil || chosen.route == nil || s.delivers(chosen, own, isFile) {
		return nil
	}
	var guards, exceptions []match
	for _, m := range s.covering(r) {
		if !m.When.isMet(r, anyReading) || !s.isReached(r, m) || slices.ContainsFunc(exceptions, func(e match) bool { return e.isExceptionTo(m) }) {
			continue
		}
		if guards = append(guards, m); m.When.isMet(r, everyReading) && (len(exceptions) > 0 || s.delivers(m, own, isFile)) {
			exceptions = append(exceptions, m)
		}
	}
	usual := s.guards(r)
	return slices.DeleteFunc(guards, func(m match) bool { return slices.Contains(usual, m) })
}

// doubtfulGuards returns the routes that are no guards only because of the order of a route that is
// not the first. The proxy may ignore such an exception.
func (s *site) doubtfulGuards(r request) (doubtful []match) {
	guards, covering := s.guards(r), s.covering(r)
	for i, m := range covering {
		isFreedBy := func(e match) bool {
			return e.When.isMet(r, everyReading) && (e == guards[0] || !e.isConditional()) && e.isExceptionTo(m)
		}
		if m.When.isMet(r, anyReading) && !slices.Contains(guards, m) && !slices.ContainsFunc(covering[:i], isFreedBy) {
			doubtful = append(doubtful, m)
		}
	}
	return doubtful
}

// isExceptionTo is the table of exceptions in routing.md, for a route that comes later.
func (m match) isExceptionTo(later match) bool {
	if later.isConditional() && m.Order < later.Order {
		return true
	}
	hasSamePrefix := m.host == later.host && m.dir() == later.dir()
	return !m.isConditional() && !hasSamePrefix
}

// reading says which headers and parameters count for a condition.
type reading int

const (
	asWritten    reading = iota // one value with exactly that name meets it
	anyReading                  // one value meets it whose name an application reads as the same
	everyReading                // it is met as written, and by all those values
)

func (c *condition) isMet(r request, how reading) bool {
	if c == nil {
		return true
	}
	if c.Scheme == "https" || c.Method != nil && !slices.Contains(c.Method, r.method) {
		return false
	}
	if slices.ContainsFunc(c.raw, func(meets func(request) bool) bool { return !meets(r) }) {
		return false
	}
	if c.Header == nil && c.Query == nil {
		return true
	}
	headers := url.Values{}
	for _, line := range r.headers {
		name, value, _ := strings.Cut(line, ": ")
		headers.Add(name, value)
	}
	parameters, _ := url.ParseQuery(r.query) // generated queries are valid
	return areMet(c.Header, headers, how) && areMet(c.Query, parameters, how)
}

// rawParts are those that generated sites test. Each has one value, which no rewrite changes.
var rawParts = map[string]func(request) string{
	"method":              func(r request) string { return r.method },
	"target":              func(r request) string { return r.sent },
	"file:$USERS":         func(request) string { return "regular" },
	"file:$USERS.missing": func(request) string { return "missing" },
}

func parseRaw(option *hcl.Attribute) (tests []func(request) bool) {
	var parts map[string]string
	if gohcl.DecodeExpression(option.Expr, nil, &parts).HasErrors() {
		return nil
	}
	for part, item := range parts {
		value := rawParts[part]
		if value == nil || strings.ContainsAny(item, "!\n") {
			return nil
		}
		pattern, isPattern := strings.CutPrefix(item, "~")
		tests = append(tests, func(r request) bool { return value(r) == item || isPattern && compiled(pattern).MatchString(value(r)) })
	}
	return tests
}

func areMet(wanted map[string]string, sent url.Values, how reading) bool {
	for name, want := range wanted {
		meets := func(value string) bool {
			if pattern, ok := strings.CutPrefix(want, "~"); ok {
				return compiled(pattern).MatchString(value)
			}
			return value == want
		}
		var alike []string
		for other, values := range sent {
			if fold(other) == fold(name) {
				alike = append(alike, values...)
			}
		}
		isMet := slices.ContainsFunc(sent[name], meets) || !sent.Has(name) && meets("")
		switch how {
		case anyReading:
			isMet = isMet || slices.ContainsFunc(alike, meets)
		case everyReading:
			isMet = isMet && !slices.ContainsFunc(alike, func(value string) bool { return !meets(value) })
		}
		if !isMet {
			return false
		}
	}
	return true
}

var expressions = map[string]*regexp.Regexp{}

func compiled(pattern string) *regexp.Regexp {
	if expressions[pattern] == nil {
		expressions[pattern] = regexp.MustCompile(pattern)
	}
	return expressions[pattern]
}

var underscores = strings.NewReplacer(".", "_", "-", "_", " ", "_")

// fold returns the name of a parameter or header as PHP and CGI read it.
func fold(name string) string { return underscores.Replace(strings.TrimLeft(name, " ")) }
