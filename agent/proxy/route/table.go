package route

import (
	"path/filepath"
	"slices"
	"strings"
)

// Table has the routes in their order of precedence. It never changes.
type Table struct {
	sent  *index // for paths as they are sent; it has only plain routes
	clean *index // for cleaned paths; nil if no route matches any spelling

	written     []*Entry          // with their paths as they are written
	byName      map[string]*Entry // the first one of each route
	compiled    compiled
	hasPatterns bool // some route has one for its paths

	triesHTML    bool     // some route does
	pageSuffixes []string // of all routes, each once
}

// Entry is one path of a route at one of its hosts.
type Entry struct {
	*prepared
	// Prefix is the path, decoded and without a final slash.
	Prefix string
	// FrontController is the path by which clients can name the first script, which gets all other requests.
	FrontController string

	host, path string
}

// prepared is what the entries of a route have in common.
type prepared struct {
	*Route
	// Index is the route's place in the list of NewTable.
	Index int
	// Root is Files.Root, cleaned, so that routes with the same directory have the same one.
	Root string
	// Hide is Files.Hide, with that of other routes if this one must not be a way around them: see shareRoots.
	Hide Hide
	// Mappings say where clients find the files of Root.
	Mappings []Mapping
	// Fallbacks are those of all routes with this Root.
	Fallbacks []string

	own     string     // see NewTable
	pattern *pattern   // nil: there is none
	when    *condition // nil: there is none

	pageSuffixes []string // see Route.pageSuffixes

	strict    bool // see Route.MatchesAnySpelling
	protects  bool // see Route.Protects
	restricts bool // see Route.Restricts
}

// NewTable returns the table of valid routes. own[i] is one more host by which routes[i] is reached, "" for none:
// there it competes with all routes that match the host, by the length of its path.
func NewTable(routes []Route, own []string) *Table {
	t := &Table{byName: make(map[string]*Entry, len(routes))}
	var written, firsts []*Entry
	for i := range routes {
		shared := t.prepare(&routes[i], i)
		if i < len(own) {
			shared.own = own[i]
		}
		first := len(written)
		for host, path := range shared.Matches() {
			prefix := trimSlash(cleanPrefix(path))
			written = append(written, &Entry{prepared: shared, Prefix: prefix, FrontController: shared.frontController(prefix), host: strings.ToLower(host), path: path})
		}
		firsts, t.byName[shared.Name] = append(firsts, written[first]), written[first]
	}
	t.written = written
	shareRoots(firsts)
	t.sent = newIndex(sentEntries(written))
	clean, strict := make([]*Entry, len(written)), false
	for i, e := range written {
		clean[i], strict = e.at(cleanPrefix(e.path)), strict || e.strict
	}
	if strict {
		t.clean = newIndex(clean)
	}
	return t
}

func (t *Table) prepare(r *Route, index int) *prepared {
	p := &prepared{
		Route: r, Index: index, pattern: t.compiled.pattern(r.Pattern), when: t.compiled.condition(&r.When),
		strict: r.MatchesAnySpelling(), protects: r.Protects(), restricts: r.Restricts(),
	}
	if r.Files.Root != "" {
		p.Root, p.Hide, p.Mappings, p.pageSuffixes = filepath.Clean(r.Files.Root), r.Files.Hide, r.mappings(), r.pageSuffixes()
	}
	t.hasPatterns = t.hasPatterns || p.pattern != nil
	t.triesHTML = t.triesHTML || r.Files.TriesHTML()
	t.pageSuffixes = union(t.pageSuffixes, p.pageSuffixes...)
	return p
}

// Compile compiles all patterns. Otherwise the first request that needs a pattern compiles it.
func (t *Table) Compile() {
	for _, p := range t.compiled.patterns {
		p.regexp()
	}
}

// Named returns the first entry of a route, or nil.
func (t *Table) Named(name string) *Entry { return t.byName[name] }

// Match returns the route of a request that meets no condition, or nil.
func (t *Table) Match(host, path []byte) *Route {
	site := t.At(host)
	defer site.Release()
	if m := site.Find(path); m.Entry != nil {
		return m.Route
	}
	return nil
}

// sentEntries returns the plain entries in each form in which clients send their paths.
func sentEntries(written []*Entry) (sent []*Entry) {
	taken := map[string]bool{}
	for _, e := range written {
		if !e.refines() {
			sent, taken[e.host+trimSlash(e.path)] = append(sent, e), true
		}
	}
	for _, e := range sent {
		for _, path := range asSent(e.path) {
			if !taken[e.host+trimSlash(path)] { // a route that is written so comes first
				sent = append(sent, e.at(path))
			}
		}
	}
	return sent
}

// at returns the entry with another spelling of its path.
func (e *Entry) at(path string) *Entry {
	if path == e.path {
		return e
	}
	other := *e
	other.path = path
	return &other
}

// fits reports whether a path is the entry's, or below it.
func (e *Entry) fits(path []byte) bool {
	if e.Exact {
		return e.path == string(path)
	}
	return covers(e.path, path)
}

func (e *Entry) sharesPrefix(o *Entry) bool { return e.host == o.host && e.Prefix == o.Prefix }

// IsWithin reports whether the entry's prefix is that of another one, or below it.
func (e *Entry) IsWithin(o *Entry) bool {
	rest, ok := strings.CutPrefix(e.Prefix, o.Prefix)
	return ok && (rest == "" || rest[0] == '/')
}

// Mount returns what strip_prefix removes from the entry's paths, decoded.
func (e *Entry) Mount() string {
	if e.StripPrefix {
		return e.Prefix
	}
	return ""
}

// IsConditional is Route.IsConditional, at less cost.
func (p *prepared) IsConditional() bool { return p.pattern != nil || p.when != nil }

// Restricts is Route.Restricts, at less cost.
func (p *prepared) Restricts() bool { return p.restricts }

// HasRules reports whether the route keeps some requests or files from clients.
func (p *prepared) HasRules() bool { return p.protects || len(p.Hide) > 0 }

// refines reports whether the route gets only some of the requests below its prefix.
func (p *prepared) refines() bool { return p.Exact || p.IsConditional() }

// union returns a list with the items that it lacks. It leaves the original as it is.
func union[S ~[]T, T comparable](list S, items ...T) S {
	list = slices.Clip(list)
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
