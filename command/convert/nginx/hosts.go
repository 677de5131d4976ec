package nginx

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/render"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
)

// maxRules limits the routes of one zone.
const maxRules = 1200

// side is how a host is answered at one listener.
type side struct {
	scheme string
	server *site.Server
	zones  []*draft.Zone
	key    string
}

// addSites finds for each host what the listeners answer, and adds a site where that is not what a wider host has.
func (c *converter) addSites(listeners []*site.Listener) {
	sides := map[string][]*side{}
	hosts := []string{""}
	for _, s := range c.site.Servers {
		hosts = append(hosts, s.Names...)
	}
	hosts = site.Unique(hosts)
	for _, l := range listeners {
		servers, known := l.Hosts(), map[*site.Server]*side{}
		for _, host := range hosts {
			names := wider(host)
			name := names[slices.IndexFunc(names, func(name string) bool { return servers[name] != nil })]
			s, one := servers[name], known[servers[name]]
			anyScheme := len(listeners) > 1 && !slices.ContainsFunc(listeners, func(l *site.Listener) bool { return !slices.Contains(l.Servers, s) })
			if name == "" && l.LostNames != nil { // Needed by: server { } server { server_name admin.*; deny all; }
				one = c.sideOf(s, l, host, anyScheme, l.LostNames)
			} else if one == nil || c.conv.FindingsOf(s).ReadsHost {
				one = c.sideOf(s, l, host, anyScheme, nil)
				known[s] = one
			}
			if own := sides[host]; len(own) == 0 || own[len(own)-1].scheme != l.Scheme() {
				sides[host] = append(own, one)
			}
		}
	}
	hasUsualHTTPS := len(listeners) == 2 && !c.site.Proxy.Disabled && listeners[1].Port == "443"
	if hasUsualHTTPS && redirectsAll(sides) && !slices.ContainsFunc(listeners[1].Servers, (*site.Server).HasManyHeaders) {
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

// wider returns the host itself, then the wildcards that cover it from the longest, and then "" for any host.
func wider(host string) []string {
	list := []string{host}
	for rest, more := strings.TrimPrefix(host, "*."), true; more; {
		if _, rest, more = strings.Cut(rest, "."); more {
			list = append(list, "*."+rest)
		}
	}
	return append(list, "")
}

// sideOf follows the requests for a host at one listener, and renders their answers. The names in denied get 403.
func (c *converter) sideOf(s *site.Server, l *site.Listener, host string, anyScheme bool, denied []site.LostName) *side {
	r := c.conv.NewRequest(s, l)
	r.AnyScheme = anyScheme
	if !strings.HasPrefix(host, "*") {
		r.Host = host
	}
	zones, requests, answers := c.followZones(r)
	out := &side{scheme: l.Scheme(), server: s, zones: zones}
	if c.conv.Log.Err != nil {
		return out
	}
	render.DenyIdleScripts(zones, answers)
	for i, r := range requests {
		answers[i] = slices.Concat(answer.DenyNames(r, denied), answer.DenyDoubleSlashes(r), render.SeparateScripts(answers[i]))
		for j := range answers[i] {
			addRejectionPages(r, &answers[i][j])
		}
		if len(answers[i]) > maxRules {
			c.conv.Log.Fail(s.Directive, "requests below %s would need more than %d routes", r.Zone, maxRules)
			return out
		}
	}
	for i, z := range out.zones {
		for _, a := range answers[i] {
			z.Rules = append(z.Rules, c.renderer.Render(a))
			r.Found.HasUpstream = r.Found.HasUpstream || a.Service != "" || a.Login.URL != ""
		}
	}
	keys, doubtful := make([]string, len(answers)), c.renderer.RuleForDoubts(s, answers)
	for i, z := range out.zones {
		if doubtful != nil && (!z.Exact || doubtful.Pattern.Matches(z.Path)) {
			z.Rules = slices.Insert(z.Rules, 0, new(*doubtful))
		}
		keys[i] = z.Key()
	}
	out.key = fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(keys, ""))))
	return out
}

// followZones returns the zones of a server, with the request that stands for each, and with its answers.
func (c *converter) followZones(r request.Request) (zones []*draft.Zone, requests []request.Request, answers [][]answer.Answer) {
	s := r.Server
	for zones = c.zonesOf(s); len(answers) < len(zones) && r.Conv.Log.Err == nil; {
		z := zones[len(answers)]
		r.Zone, r.Exact, r.Found.OriginDenials = z.Path, z.Exact, 0
		requests, answers = append(requests, r), append(answers, serveRequest(r))
		zones, r.Found.NewZones = append(zones, r.Found.NewZones...), nil
	}
	return zones, requests, answers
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
	one := byKey[key]
	if one == nil {
		one = &draft.Site{Name: siteName(host, own[len(own)-1].server)}
		switch {
		case len(own) == 2:
			one.Zones = combine(own[0].zones, own[1].zones)
		case len(sides[host]) == 2:
			one.Zones = copyZones(own[0].zones, own[0].scheme)
		default:
			one.Zones = copyZones(own[0].zones, "")
		}
		byKey[key], c.result.Sites = one, append(c.result.Sites, one)
	}
	if host != "" {
		one.Hosts = append(one.Hosts, host)
	}
}

// siteName returns "shop" for "www.shop.example.com".
func siteName(host string, s *site.Server) string {
	if host == "" && len(s.Names) > 0 {
		host = s.Names[0]
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(host, "*."), "www."), ".")
	if name == "localhost" || strings.Trim(name, "0123456789") == "" {
		return ""
	}
	return name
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

// noteLimitOfRedirect says that redirect_https has no limit, unlike the routes that it replaces. Keeping those routes would be
// worse, because a route that is added later would then be open for HTTP.
func (c *converter) noteLimitOfRedirect(plain *side) {
	const text = "redirect_https also redirects a request whose body is too large for this location, and the limit for HTTPS then decides"
	for _, z := range plain.zones {
		for _, r := range z.Rules {
			if r.MaxBody != "" {
				c.conv.Log.Add(draft.Note{Place: r.At, Text: text, Minor: true})
			}
		}
	}
}

// reportUnreached reports the locations that only an application's X-Accel-Redirect can lead to. Of a directory, it reports only the headers.
// Needed by: location / { proxy_pass http://app; } location ~ ^/a\d { internal; }
func (c *converter) reportUnreached() {
	for _, s := range c.site.Servers {
		c.conv.ReportRivals(s)
		found := c.conv.FindingsOf(s)
		for _, l := range s.Internals {
			switch {
			case !found.HasUpstream, strings.HasPrefix(l.Path, "@"), l.Exact, l.RefusesAll():
			case l.DownloadPrefix() != "":
				for _, d := range slices.Concat(l.Own["add_header"], l.Own["expires"]) {
					n := site.Note(d, "a file that X-Accel-Redirect names does not get this header: let the application send it")
					n.Minor = found.Entered[l] // the location is then likely to be only for a rewrite
					c.conv.Log.Add(n)
				}
			case !found.Entered[l]:
				c.conv.Log.Report(l.Own["internal"][0], "X-Accel-Redirect cannot lead here, because the location is not just a directory of files: if the application sends that header, add the directory to accel_redirect in each route of the application")
			}
		}
	}
}

// reportWiderTrust reports the servers whose applications or rules see another client than in nginx.
// Needed by: server { deny 10.0.0.2; } server { server_name b; set_real_ip_from 10.0.0.1; }
func (c *converter) reportWiderTrust() {
	for _, s := range c.site.Servers {
		if c.site.LostRealIP == nil && s.TrustsFewer && (c.conv.FindingsOf(s).HasUpstream || s.IsGuarded() || s.ReadsClient()) {
			c.conv.Log.Report(s.Directive, "the load balancers of other servers can name the client here too, because "+site.TrustsFewer)
		}
	}
}
