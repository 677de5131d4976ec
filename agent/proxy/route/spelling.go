package route

import "strings"

// Match is the route of a request.
type Match struct {
	// Entry is nil if no route matches.
	*Entry
	// Sent is the path for the instance. It is the request's own, unless the route has CleanPath or the instance could
	// take that for the path of another route.
	Sent []byte
}

// Find looks for the route of a path, with the request's own query. It compares the path as it was sent, unless a route is
// concerned that matches any spelling.
func (s *Site) Find(path []byte) Match {
	t := s.table
	sent := t.sent.plain(s.host, path)
	switch {
	case t.clean == nil:
		return Match{sent, path}
	case IsPlain(path):
		return Match{choose(sent, s.lookUp(path)), path}
	case !s.spend(&s.pathWork, len(path)*int(readings)/2): // for cleaning it in each reading
		return Match{}
	case dotSegments(path) > MaxDotSegments:
		s.excess = TooManyDots
		return Match{}
	}
	climbs, leaves := false, false
	cleaned := reading(0).clean(nil, path, func(from, to []byte) {
		if climbs, leaves = true, leaves || t.hasPatterns; !leaves {
			a, b := s.lookUp(from), s.lookUp(to)
			leaves = a != b && (a.isStrict() || b.isStrict())
		}
	})
	e := choose(sent, s.lookUp(cleaned))
	if e == nil {
		return Match{}
	}
	// An application that resolves no dot segments takes "/admin/../shop" for a page of "/admin".
	plain := e
	if e.refines() {
		plain = t.clean.plain(s.host, cleaned)
	}
	moved := sent == nil || plain == nil || sent.Route != plain.Route || sent.Prefix != plain.Prefix
	switch {
	case e.CleanPath:
		path = []byte(EscapeAsBrowser(cleaned))
	case leaves || moved && (climbs || sent != nil && sent.protects):
		path = []byte(EscapePath(cleaned))
	}
	return Match{e, path}
}

// lookUp returns the entry for a cleaned path, or nil.
func (s *Site) lookUp(path []byte) *Entry {
	var query []byte
	if s.request != nil {
		query = s.request.Query
	}
	return Chosen(s.Matching(path, query)).Entry
}

// Chosen returns the one of Site.Matching that gets the request. Its Entry is nil if there is none.
func Chosen(hits []Hit) Hit {
	for _, h := range hits {
		if h.Met >= IsMet {
			return h
		}
	}
	return Hit{}
}

// choose decides between the entry for the path as it was sent and that for the cleaned path.
func choose(sent, clean *Entry) *Entry {
	if sent.isStrict() || clean.isStrict() {
		return clean
	}
	return sent
}

func (e *Entry) isStrict() bool { return e != nil && e.strict }

// cleanPrefix returns a written prefix as cleaned paths have it.
func cleanPrefix(path string) string { return string(CleanPath([]byte(withoutStar(path)))) }

func trimSlash(path string) string { return strings.TrimSuffix(path, "/") }
