package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// checkRestrictions warns of rules that do not hold where they seem to.
func checkRestrictions(l *loader, routes []route.Route) {
	table := route.NewTable(routes, nil)
	checkRuleHosts(l, table, pointers(routes))
	checkBypasses(l, table)
	checkOpenAssets(l, table, routes)
	checkStrippedPaths(l, table, routes)
	for _, host := range table.SlowHosts() {
		l.warn("route", nil, fmt.Sprintf("the patterns for host %q are so large that a short request can take more than 50 ms: use fewer or smaller repetitions", cmp.Or(host, "*")))
	}
}

// checkStrippedPaths warns of a route with strip_prefix that looks like an exception from the rules of its whole site, and is none.
func checkStrippedPaths(l *loader, table *route.Table, routes []route.Route) {
	for i := range routes {
		r := &routes[i]
		if !r.StripPrefix || !r.NeedsService() {
			continue
		}
		site := table.Match([]byte(r.Hosts()[0]), []byte("/"))
		if site != nil && site != r && site.Service == r.Service && !site.StripPrefix && site.Respond.Status == 0 && !r.HasRulesOf(site) {
			l.warn("route."+r.Name+".strip_prefix", true, fmt.Sprintf("leads to the pages of route %q, whose access rules hold for them too: "+
				"for a second way in, give the application a second service name", site.Name))
		}
	}
}

// checkOpenAssets warns of an exception from a login that is meant for stylesheets and the like, but leads to the application.
// Many applications respond to a missing file with any page that its query names.
func checkOpenAssets(l *loader, table *route.Table, routes []route.Route) {
	for i := range routes {
		r := &routes[i]
		isForAssets := strings.Contains(r.Pattern, "css") && !strings.Contains(r.Pattern, "php")
		if !isForAssets || !r.NeedsService() || r.NeedsLogin() || r.Rewrite != "" || !r.FastCGI.CatchAll {
			continue
		}
		site := table.At([]byte(r.Hosts()[0]))
		for e := range site.Around([]byte(table.Named(r.Name).Prefix + "/")) {
			if e.IsConditional() && e.NeedsLogin() && e.Order > r.Order && e.Service == r.Service {
				l.warn("route."+r.Name+".service", r.Service, fmt.Sprintf("gets the requests for missing files without the login of route %q, and may respond with a page: "+
					"to serve only files, leave service out", e.Name))
				break
			}
		}
	}
}

// checkBypasses warns of a route that takes requests from a pattern or a condition that protects them.
func checkBypasses(l *loader, table *route.Table) {
	before, seen := len(l.warnings), map[string]bool{}
	for b := range table.Bypasses() {
		remedy := fmt.Sprintf("add %q to the path of route %q", b.Route.Prefix, b.Guard.Name)
		switch {
		case b.Guard.Respond.Status == 0: // with that path, it would also serve the requests
			remedy = fmt.Sprintf("give route %q the same rules", b.Route.Name)
		case b.Guard.Path == "/": // a file leaves that path out, and a list without it would open the rest of the site
			remedy += fmt.Sprintf(`, and keep "/" in that list, as in path = ["/", %q]`, b.Route.Prefix)
		}
		rule := fmt.Sprintf("does not protect anything below %s, because route %q has a longer path: %s. "+
			`If the exception is meant, give route %[2]q pattern = "^/" and order = %[4]d, or exact = true if it is only for that one path`,
			b.Route.Prefix, b.Route.Name, remedy, b.Guard.Order-1)
		if !seen[rule] { // routes may share several hosts
			l.warn("route."+b.Guard.Name, nil, rule)
		}
		if seen[rule] = true; len(l.warnings) >= before+maxProblems {
			return
		}
	}
}

// checkRuleHosts warns of a rule for a path that requests avoid by their host, which decides first.
func checkRuleHosts(l *loader, table *route.Table, all []*route.Route) {
	open := slices.DeleteFunc(slices.Clone(all), func(o *route.Route) bool { return o.Host == "" || o.Protects() })
	before, ofService, sites := len(l.warnings), map[string][]*route.Route{}, map[string]*route.Route{}
	for _, o := range open {
		ofService[o.Service] = append(ofService[o.Service], o)
	}
	for _, r := range all {
		if !r.Restricts() {
			continue
		}
		site, known := sites[r.Hosts()[0]]
		if !known {
			site = table.Match([]byte(r.Hosts()[0]), []byte("/"))
			sites[r.Hosts()[0]] = site
		}
		var meant []*route.Route
		if r.Host == "" && site == nil && r.Respond.Status != 0 {
			meant = open
		} else if r.Host == "" {
			meant = ofService[r.Service]
		}
		if site != nil && !site.Protects() && !slices.Contains(meant, site) {
			meant = append(slices.Clip(meant), site)
		}
		path := []byte(r.Paths()[0])
		for _, o := range meant {
			if len(l.warnings) >= before+maxProblems { // there can be one for each pair of routes
				return
			}
			if slices.ContainsFunc(o.Hosts(), func(host string) bool {
				at := table.At([]byte(host))
				m := at.Find(path)
				if m.Entry == nil {
					return false
				}
				if r.Exact || r.IsConditional() {
					return m.Route == o && !at.Reaches(r, string(path))
				}
				return m.Route == o && len(m.Prefix)+1 < len(path)
			}) {
				l.warn("route."+r.Name, nil, fmt.Sprintf("does not protect %s at every host of route %q, because requests are matched by host before path: give both routes the same host", path, o.Name))
			}
		}
	}
}

func pointers(routes []route.Route) []*route.Route {
	all := make([]*route.Route, len(routes))
	for i := range routes {
		all[i] = &routes[i]
	}
	return all
}
