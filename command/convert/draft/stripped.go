package draft

import (
	"fmt"
	"slices"
	"strings"
)

// sharedRule is a route whose rules hold for the stripped paths of a service, because another route without strip_prefix has that service.
type sharedRule struct{ rule, other *route }

// separateStripped keeps the rules of other routes from a route with strip_prefix. The proxy takes a stripped path for an
// alias if it is below the path of another route to the same service, which may also be one for a wildcard or for any host.
func (b *builder) separateStripped() {
	routesOf := map[*Site][]*route{}
	for _, r := range b.routes {
		routesOf[r.site] = append(routesOf[r.site], r)
	}
	wide := slices.DeleteFunc(slices.Clone(b.Sites), func(s *Site) bool { return !s.isWide() })
	for _, s := range b.Sites {
		if !slices.ContainsFunc(routesOf[s], func(r *route) bool { return r.StripPrefix }) {
			continue
		}
		var wider []*route
		for _, o := range wide {
			if o != s && fallsTo(s, o) {
				wider = append(wider, routesOf[o]...)
			}
		}
		b.separateStrippedOf(routesOf[s], wider)
	}
}

func (b *builder) separateStrippedOf(site, wider []*route) {
	var rules []*route
	for _, r := range site {
		if (r.refuses() || !(Guards{}).Include(r.Guards)) && r.Hint != OddPaths {
			rules = append(rules, r)
		}
	}
	unstripped := map[string][]*route{} // by service
	for _, r := range slices.Concat(site, wider) {
		if !r.StripPrefix {
			unstripped[r.Service] = append(unstripped[r.Service], r)
		}
	}
	shared := map[string][]sharedRule{} // by service
	for _, r := range site {
		if !r.StripPrefix || r.Service == "" {
			continue
		}
		if _, known := shared[r.Service]; !known {
			shared[r.Service] = sharedRules(rules, unstripped[r.Service])
		}
		if i := slices.IndexFunc(shared[r.Service], func(s sharedRule) bool { return r.lacks(s.rule) }); i >= 0 {
			b.separateFrom(r, shared[r.Service][i])
		}
	}
}

// separateFrom gives a route a copy of its service, or else reports the rule that it gets.
func (b *builder) separateFrom(r *route, s sharedRule) {
	name := b.copyService(r.Service)
	if name == "" {
		b.note(r, r.At, fmt.Sprintf("the rules of line %d also hold for the path without the prefix, because a route for line %d has the same service "+
			"without strip_prefix: to avoid that, give this route a copy of the service, which may send a visitor to another instance than the original", s.rule.At.Line, s.other.At.Line))
		return
	}
	n := Note{Place: r.At, Minor: true, Text: fmt.Sprintf("as in nginx, the rules of line %d are not applied again to the path that remains without the prefix: "+
		"to apply them there too, replace the service %s by %s, and delete the former", s.rule.At.Line, name, r.Service)}
	r.Service, r.Notes, b.notes = name, append(r.Notes, n), append(b.notes, n)
}

// copyService adds a second service with the same instance, once, and returns its name. It returns "" if the two would not behave like one,
// because each chooses among its instances and counts connections by itself.
func (b *builder) copyService(service string) string {
	if name, known := b.copies[service]; known {
		return name
	}
	s := b.Services[slices.IndexFunc(b.Services, func(s Service) bool { return s.Name == service })]
	if len(s.Instances) > 1 || s.Instances[0].MaxConnections > 0 {
		return ""
	}
	s.Name = b.names.Take(service + "-mounted")
	b.Services, b.copies[service] = append(b.Services, s), s.Name
	return s.Name
}

// sharedRules returns the rules that a route with strip_prefix gets from a service with these other routes. A rule for some real aliases is not among
// them, since the manual names that difference for every site.
func sharedRules(rules, others []*route) (list []sharedRule) {
	allAreAliases := slices.ContainsFunc(others, func(r *route) bool { return r.takesAll() && r.Rewrite == "" })
	for _, other := range others {
		// The proxy ignores a pattern and a rewrite here, although the service may then never get the stripped path.
		isNoAlias := !allAreAliases && (other.hasPattern() || other.Rewrite != "")
		if !isNoAlias && !other.takesAll() {
			continue
		}
		for _, rule := range rules {
			if isNoAlias && other.sharesPaths(rule) || other.takesAll() && rule.takesAll() {
				list = append(list, sharedRule{rule, other})
			}
		}
	}
	return list
}

// lacks reports whether a rule may reject a request of the route by its stripped path, but not by its own.
func (r *route) lacks(rule *route) bool {
	hasAllPaths := !slices.ContainsFunc(r.paths, func(path string) bool { return !slices.Contains(rule.paths, path) })
	if hasAllPaths && !r.hasPattern() && !rule.testsBeginning() {
		return false
	}
	return rule.refuses() || !r.Include(rule.Guards)
}

func (r *route) refuses() bool { return r.Status >= 400 }

func (r *route) hasPattern() bool { return r.Pattern != nil && r.Pattern != everyPath }

func (r *route) takesAll() bool { return !r.hasPattern() && !r.exact && slices.Contains(r.paths, "/") }

// testsBeginning reports whether the route's pattern may depend on where a path begins.
func (r *route) testsBeginning() bool {
	return r.hasPattern() && (strings.Contains(strings.ReplaceAll(r.Pattern.Source, "[^", ""), "^") || strings.Contains(r.Pattern.Source, `\A`))
}

// sharesPaths reports whether a request may be below the paths of both routes.
func (r *route) sharesPaths(o *route) bool {
	return slices.ContainsFunc(r.paths, func(own string) bool {
		return slices.ContainsFunc(o.paths, func(other string) bool {
			return own == other || !r.exact && strings.HasPrefix(other, own) || !o.exact && strings.HasPrefix(own, other)
		})
	})
}
