package nginx

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// side is how a host is answered at one listener.
type side struct {
	scheme string
	server *server
	zones  []*draft.Zone
	key    string
}

// addSites finds for each host what the listeners answer, and adds a site where that is not what a wider host has.
func (c *converter) addSites(listeners []*listener) {
	sides := map[string][]*side{}
	hosts := []string{""}
	for _, s := range c.site.servers {
		hosts = append(hosts, s.names...)
	}
	hosts = unique(hosts)
	for _, l := range listeners {
		servers, known := l.hosts(), map[*server]*side{}
		for _, host := range hosts {
			names := wider(host)
			name := names[slices.IndexFunc(names, func(name string) bool { return servers[name] != nil })]
			s, one := servers[name], known[servers[name]]
			anyScheme := len(listeners) > 1 && isAtAll(s, listeners)
			if name == "" && l.lostNames != nil {
				one = c.sideOf(s, l, host, anyScheme, l.lostNames)
			} else if one == nil || c.conv.findingsOf(s).readsHost {
				one = c.sideOf(s, l, host, anyScheme, nil)
				known[s] = one
			}
			if own := sides[host]; len(own) == 0 || own[len(own)-1].scheme != l.scheme() {
				sides[host] = append(own, one)
			}
		}
	}
	if len(listeners) == 2 && !c.site.proxy.Disabled && listeners[1].port == "443" && redirectsAll(sides) && !slices.ContainsFunc(listeners[1].servers, (*server).hasManyHeaders) {
		c.result.Proxy.RedirectHTTPS = true
		for host, both := range sides {
			c.noteLimitOfRedirect(both[0])
			sides[host] = both[1:]
		}
	}
	byKey := map[string]*draft.Site{}
	for _, host := range hosts {
		c.addSite(host, sides, byKey)
	}
	// Names come before wildcards, longer wildcards before shorter ones, and any host is last.
	width := func(s *draft.Site) (widest int) {
		if s.Hosts == nil {
			return 1000
		}
		for _, host := range s.Hosts {
			if strings.HasPrefix(host, "*") {
				widest = max(widest, 1000-len(host))
			}
		}
		return widest
	}
	slices.SortStableFunc(c.result.Sites, func(a, b *draft.Site) int { return cmp.Compare(width(a), width(b)) })
	c.reportUnreached()
	c.reportWiderTrust()
}

func isAtAll(s *server, listeners []*listener) bool {
	return !slices.ContainsFunc(listeners, func(l *listener) bool { return !slices.Contains(l.servers, s) })
}

func (c *converter) addSite(host string, sides map[string][]*side, byKey map[string]*draft.Site) {
	own := slices.Clone(sides[host])
	if host != "" {
		names := wider(host)[1:]
		parent := sides[names[slices.IndexFunc(names, func(name string) bool { return name == "" || sides[name] != nil })]]
		own = slices.DeleteFunc(own, func(s *side) bool {
			return slices.ContainsFunc(parent, func(p *side) bool { return p.scheme == s.scheme && p.key == s.key })
		})
	}
	if len(own) == 0 {
		return
	}
	key := draft.Key(host == "")
	for _, s := range own {
		key += s.scheme + s.key
	}
	site := byKey[key]
	if site == nil {
		site = &draft.Site{Name: siteName(host, own[len(own)-1].server)}
		switch {
		case len(own) == 2:
			site.Zones = combine(own[0].zones, own[1].zones)
		case len(sides[host]) == 2:
			site.Zones = copyZones(own[0].zones, own[0].scheme)
		default:
			site.Zones = copyZones(own[0].zones, "")
		}
		byKey[key], c.result.Sites = site, append(c.result.Sites, site)
	}
	if host != "" {
		site.Hosts = append(site.Hosts, host)
	}
}

// siteName returns "shop" for "www.shop.example.com".
func siteName(host string, s *server) string {
	if host == "" && len(s.names) > 0 {
		host = s.names[0]
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(host, "*."), "www."), ".")
	if name == "localhost" || strings.Trim(name, "0123456789") == "" {
		return ""
	}
	return name
}

// followZones returns the zones of a server, with the request that stands for each, and with its answers.
func (c *converter) followZones(r request) (zones []*draft.Zone, requests []request, answers [][]answer) {
	s := r.server
	for zones = c.zonesOf(s); len(answers) < len(zones) && r.conv.log.Err == nil; {
		z := zones[len(answers)]
		r.zone, r.exact, r.found.originDenials = z.Path, z.Exact, 0
		requests, answers = append(requests, r), append(answers, serveRequest(r))
		zones, r.found.newZones = append(zones, r.found.newZones...), nil
	}
	return zones, requests, answers
}

func (c *converter) sideOf(s *server, l *listener, host string, anyScheme bool, denied []lostName) *side {
	r := c.conv.newRequest(s, l)
	r.anyScheme = anyScheme
	if !strings.HasPrefix(host, "*") {
		r.host = host
	}
	zones, requests, answers := c.followZones(r)
	out := &side{scheme: l.scheme(), server: s, zones: zones}
	if c.conv.log.Err != nil {
		return out
	}
	denyIdleScripts(c.conv.patterns, zones, answers)
	for i, r := range requests {
		answers[i] = slices.Concat(r.denyNames(denied), r.denyDoubleSlashes(), separateScripts(c.conv.patterns, answers[i]))
		for j := range answers[i] {
			addRejectionPages(r, &answers[i][j])
		}
		if len(answers[i]) > maxRules {
			c.conv.log.Fail(s.d, "requests below %s would need more than %d routes", r.zone, maxRules)
			return out
		}
	}
	for i, z := range out.zones {
		for _, a := range answers[i] {
			z.Rules = append(z.Rules, c.renderer.render(a))
			r.found.hasUpstream = r.found.hasUpstream || a.Service != "" || a.Login.URL != ""
		}
	}
	keys, doubtful := make([]string, len(answers)), c.renderer.ruleForDoubts(s, answers)
	for i, z := range out.zones {
		if doubtful != nil && (!z.Exact || doubtful.Pattern.Matches(z.Path)) {
			z.Rules = slices.Insert(z.Rules, 0, new(*doubtful))
		}
		keys[i] = z.Key()
	}
	out.key = fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(keys, ""))))
	return out
}

// hasManyHeaders reports whether a server's routes would repeat many headers. The proxy's section can have them only
// without redirect_https, whose responses would get them too.
func (s *server) hasManyHeaders() bool {
	return len(s.all("add_header"))*len(slices.Concat(s.locations, s.regexes)) > 20
}

// redirectsAll reports whether HTTP does nothing but what redirect_https does.
func redirectsAll(sides map[string][]*side) bool {
	for host, both := range sides {
		for _, z := range both[0].zones {
			for _, r := range z.Rules {
				same := r.Location == "https://{host}{target}" || r.Location == "https://"+host+"{target}"
				if !same || r.Status != 301 && r.Status != 308 || len(r.Response) > 0 {
					return false
				}
			}
		}
	}
	return true
}

func copyZones(zones []*draft.Zone, scheme string) (copies []*draft.Zone) {
	for _, z := range zones {
		copies = append(copies, &draft.Zone{Path: z.Path, Exact: z.Exact, Rules: copyRules(z.Rules, scheme)})
	}
	return copies
}

func copyRules(rules []*draft.Rule, scheme string) (copies []*draft.Rule) {
	for _, r := range rules {
		one := *r
		one.When.Scheme = scheme
		copies = append(copies, &one)
	}
	return copies
}

// combine returns the zones for both schemes. A request that no rule of its zone matches goes on to a zone of its own scheme.
func combine(plain, secure []*draft.Zone) (zones []*draft.Zone) {
	others := map[string]*draft.Zone{}
	for _, z := range plain {
		others[draft.Key(z.Path, z.Exact)] = z
	}
	// One answer for all of HTTP is repeated in each zone, so that the other routes need no condition.
	isUniform := len(plain) == 1 && len(plain[0].Rules) == 1 && plain[0].Rules[0].Status != 0 && !strings.Contains(plain[0].Rules[0].Location, "{rest}")
	for _, z := range secure {
		other, rules := others[draft.Key(z.Path, z.Exact)], copyRules(z.Rules, "")
		delete(others, draft.Key(z.Path, z.Exact))
		switch {
		case other != nil && other.Key() == z.Key():
		case other != nil:
			rules = append(copyRules(other.Rules, "http"), rules...)
		case isUniform:
			rules = append(copyRules(plain[0].Rules, "http"), rules...)
		default:
			rules = copyRules(z.Rules, "https")
		}
		zones = append(zones, &draft.Zone{Path: z.Path, Exact: z.Exact, Rules: rules})
	}
	return append(zones, copyZones(slices.DeleteFunc(slices.Clone(plain), func(z *draft.Zone) bool { return others[draft.Key(z.Path, z.Exact)] == nil }), "http")...)
}

// reportUnreached reports the locations that only an application's X-Accel-Redirect can lead to. Of a directory, it reports only the headers.
func (c *converter) reportUnreached() {
	for _, s := range c.site.servers {
		c.conv.reportRivals(s)
		found := c.conv.findingsOf(s)
		for _, l := range s.internals {
			switch {
			case !found.hasUpstream, strings.HasPrefix(l.path, "@"), l.exact, l.refusesAll():
			case l.downloadPrefix() != "":
				for _, d := range slices.Concat(l.own["add_header"], l.own["expires"]) {
					n := note(d, "a file that X-Accel-Redirect names does not get this header: let the application send it")
					n.Minor = found.entered[l] // the location is then likely to be only for a rewrite
					c.conv.log.Add(n)
				}
			case !found.entered[l]:
				c.conv.log.Report(l.own["internal"][0], "X-Accel-Redirect cannot lead here, because the location is not just a directory of files: if the application sends that header, add the directory to accel_redirect in each route of the application")
			}
		}
	}
}
