package draft

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// route is a block "route".
type route struct {
	Rule
	name    string
	site    *Site
	hosts   []string
	paths   []string
	exact   bool
	order   int      // -1 until it is known
	follows []*route // those that need a lower order
}

// cite adds lines that the route stands for. The first few are enough.
func (r *route) cite(places []Place) {
	const few = 4
	for _, p := range places {
		if len(r.Cites) < few && !slices.Contains(r.Cites, p) {
			r.Cites = append(r.Cites, p)
		}
	}
}

type builder struct {
	pattern.Comparer
	*Config
	prefixes map[string]*pattern.Pattern
	routes   []*route
	routeOf  map[*Rule]*route
	notes    []Note
	names    Names             // of services and routes
	copies   map[string]string // see copyService

	madeConditional int // how many rules separateGuards has changed
}

func build(c *Config) *builder {
	b := &builder{Config: c, prefixes: map[string]*pattern.Pattern{}, routeOf: map[*Rule]*route{}, notes: slices.Clone(c.Notes), names: Names{}, copies: map[string]string{}}
	for _, s := range c.Services {
		b.names.Take(s.Name)
	}
	for _, s := range c.Sites {
		b.simplify(s)
		b.checkOwnRoots(s)
	}
	apart := b.separateGuards()
	for _, s := range c.Sites {
		b.addRoutes(s)
	}
	b.separateStripped()
	b.orderGuards(apart)
	for _, r := range b.routes {
		r.findOrder()
	}
	b.mergeHosts()
	b.nameRoutes()
	return b
}

// addRoutes makes one route of the equal rules of all zones, unless these need them in different orders.
func (b *builder) addRoutes(s *Site) {
	known, first := map[string][]*route{}, len(b.routes)
	for _, z := range joinSlashes(s.Zones) {
		for i, r := range z.Rules {
			var follows []*route
			for _, earlier := range z.Rules[:i] {
				if r.isConditional() && b.overlap(z, r, earlier) {
					follows = append(follows, b.routeOf[earlier])
				}
			}
			key := Key(z.Exact, r.isException) + r.key()
			at := slices.IndexFunc(known[key], func(o *route) bool { return !anyFollows(follows, o) })
			if at < 0 {
				added := &route{Rule: *r, site: s, hosts: s.Hosts, exact: z.Exact, order: -1}
				added.Notes, added.Cites = nil, nil
				at, known[key], b.routes = len(known[key]), append(known[key], added), append(b.routes, added)
			}
			to := known[key][at]
			to.paths, to.follows, to.Notes = append(to.paths, z.Path), append(to.follows, follows...), append(to.Notes, r.Notes...)
			to.cite(r.Cites)
			b.routeOf[r] = to
		}
	}
	slices.SortStableFunc(b.routes[first:], func(a, b *route) int { return cmp.Compare(a.At.Index, b.At.Index) })
}

// joinSlashes writes the path "/a" and the prefix "/a/" as "/a", if they have one and the same answer.
func joinSlashes(zones []*Zone) (joined []*Zone) {
	all := indexOf(zones)
	isPair := func(path string) bool {
		exact, prefix := all[zoneID{path, true}], all[zoneID{path + "/", false}]
		return exact != nil && prefix != nil && !strings.HasSuffix(path, "/") && len(exact.Rules) == 1 && len(prefix.Rules) == 1 &&
			!exact.Rules[0].isConditional() && !prefix.Rules[0].isRelative() && exact.Rules[0].key() == prefix.Rules[0].key()
	}
	for _, z := range zones {
		if stem := strings.TrimSuffix(z.Path, "/"); !z.Exact && isPair(stem) {
			joined = append(joined, &Zone{Path: stem, Rules: z.Rules})
		} else if !z.Exact || !isPair(z.Path) {
			joined = append(joined, z)
		}
	}
	return joined
}

// anyFollows reports whether one of the routes is r, or needs a higher order than r.
func anyFollows(routes []*route, r *route) bool {
	seen := map[*route]bool{}
	for todo := slices.Clone(routes); len(todo) > 0; todo = todo[1:] {
		if o := todo[0]; o == r {
			return true
		} else if !seen[o] {
			seen[o], todo = true, append(todo, o.follows...)
		}
	}
	return false
}

func (r *route) findOrder() int {
	if r.order < 0 {
		r.order = 0
		for _, o := range r.follows {
			r.order = max(r.order, o.findOrder()+1)
		}
	}
	return r.order
}

// mergeHosts makes one route of those that differ only in their hosts.
func (b *builder) mergeHosts() {
	known, isCopy := map[string]*route{}, map[*route]bool{}
	b.routes = slices.DeleteFunc(b.routes, func(r *route) bool {
		key := Key(r.hosts == nil, r.paths, r.exact, r.order) + r.key()
		first := known[key]
		if first == nil {
			known[key] = r
			return false
		}
		if !isCopy[first] { // the site's own list stays
			first.hosts, isCopy[first] = slices.Clone(first.hosts), true
		}
		first.hosts, first.Notes = append(first.hosts, r.hosts...), append(first.Notes, r.Notes...)
		first.cite(r.Cites)
		return true
	})
}
