package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/compress"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/login"
	"github.com/rondel-project/rondel/agent/proxy/ratelimit"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// snapshot has everything that decides about a request. It never changes.
type snapshot struct {
	route.Table[*routeEntry]
	cfg     route.Config
	routes  []*routeEntry     // as configured
	tags    map[string]string // of all usable instances: the service of each
	awaited *awaited
	names   map[member.ID]string
	self    member.ID
	proxies []member.ID  // the members that are present and have a proxy
	others  []member.ID  // the members that are present, perhaps with this one
	headers header.Rules // for requests without a route

	hasLogins bool          // some route needs one
	scripted  []*routeEntry // routes with scripts that are not PHP files by their names

	// secrets are the query parameters that the access log masks: those of all routes, since
	// a referer may belong to another route than its request.
	secrets []string
}

// routeNamed returns the route of a name, or nil.
func (s *snapshot) routeNamed(name string) *routeEntry {
	if i := slices.IndexFunc(s.routes, func(rt *routeEntry) bool { return rt.Name == name }); i >= 0 {
		return s.routes[i]
	}
	return nil
}

// routeState is the state of a route that outlives snapshots.
type routeState struct {
	balance.Rotation
	observer forward.Observer

	limited     throttle.Log // of warnings about the rate limit
	unreadable  throttle.Log // of warnings about files
	loginFailed throttle.Log // of warnings that logins cannot be checked

	holder atomic.Pointer[member.ID] // that had the last file which this machine lacked
	looked recentNames               // about which the other members need not be asked again

	// Proxy.mu guards these. Requests use the copies in routeEntry.
	limit   route.RateLimit
	limiter *ratelimit.Limiter
	tags    *compress.Tags
	served  string // the last service of the route that had an instance
}

// routeEntry is a route with the instances that its requests may go to.
type routeEntry struct {
	route.Route
	*balance.Candidates
	observer forward.Observer
	cookies  []string      // the proxy's own that clients may bring
	targets  route.Targets // of a route that redirects
	fastCGI  bool          // an instance speaks it

	mayRunScripts bool // an instance speaks FastCGI, or there is none to tell

	state      *routeState
	headers    header.Rules
	limiter    *ratelimit.Limiter // nil: there is no rate limit
	tags       *compress.Tags     // nil: nothing is compressed
	passwords  *login.File
	hasService bool            // otherwise what is no file gets 404
	fileFields []byte          // header lines for the files of its root
	site       []*routeEntry   // see siteOf
	mappings   []route.Mapping // where clients find the files of its root
	fallbacks  []string        // of all routes with its root
}

// WithoutRespond implements route.Guard. The copy shares the route's rate limit and passwords.
func (rt *routeEntry) WithoutRespond() *routeEntry {
	rules := *rt
	rules.Respond = route.Respond{}
	return &rules
}

// prepareSteps derives what the steps of a request need from the route's options.
func (rt *routeEntry) prepareSteps(cfg *route.Config, state *routeState, instances int) {
	if state.limit != rt.RateLimit {
		state.limit, state.limiter = rt.RateLimit, ratelimit.New(rt.RateLimit, time.Now())
	}
	if state.tags == nil && len(cfg.Compress) > 0 {
		state.tags = new(compress.Tags)
	}
	if instances > 0 {
		state.served = rt.Service
	}
	rt.state, rt.limiter, rt.tags = state, state.limiter, state.tags
	rt.hasService = rt.NeedsService() || state.served == rt.Service // an outage is a 503, not a 404
	rt.headers = header.NewRules(withoutIdentity(&rt.Route, cfg.Routes), &cfg.Headers, &rt.Headers)
	if age := rt.Files.MaxAge; age > 0 {
		rt.fileFields = fmt.Appendf(nil, "Cache-Control: max-age=%d\r\n", age/time.Second)
	}
}

// buildLocked builds a snapshot from the configuration and the instances. These are in
// order of member and id, the same on all agents.
func (p *Proxy) buildLocked(instances []*balance.Instance) *snapshot {
	s := &snapshot{cfg: p.cfg, awaited: p.awaitedLocked(), tags: map[string]string{}, names: map[member.ID]string{}, secrets: []string{affinity.TokenParam}}
	s.self, s.others = p.self, slices.Collect(maps.Keys(p.members))
	if p.count != nil {
		s.proxies = slices.DeleteFunc(slices.Clone(s.others), func(m member.ID) bool { return p.members[m].Port == "" })
	}
	byService := map[string][]*balance.Instance{}
	for _, i := range instances {
		byService[i.Service] = append(byService[i.Service], i)
		s.names[i.Member] = i.Name
		if len(p.members) == 0 && !slices.Contains(s.others, i.Member) { // they are not known yet
			s.others = append(s.others, i.Member)
		}
		if i.IsUsable() && i.Tag != "" {
			s.tags[i.Tag] = i.Service
		}
	}
	for _, list := range byService {
		slices.SortFunc(list, func(a, b *balance.Instance) int {
			return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Addr, b.Addr))
		})
	}
	own := make([]string, len(s.cfg.Routes))
	for n, r := range s.cfg.Routes {
		state := p.states[r.Name]
		rt := &routeEntry{Route: r, observer: state.observer, cookies: r.Cookies(s.cfg.Routes), targets: r.Targets(p.self, p.members)}
		rt.Inherit(&s.cfg)
		rt.prepareSteps(&s.cfg, state, len(byService[r.Service]))
		rt.fastCGI = slices.ContainsFunc(byService[r.Service], func(i *balance.Instance) bool { return i.Protocol == upstream.FastCGI })
		rt.passwords, s.hasLogins = p.passwords[r.BasicAuth.File], s.hasLogins || r.NeedsLogin()
		rt.mayRunScripts = rt.fastCGI || rt.hasService && len(byService[r.Service]) == 0
		rt.Candidates = balance.NewCandidates(&rt.Route, p.services[r.Service], &state.Rotation, byService[r.Service])
		s.routes, own[n] = append(s.routes, rt), rt.targets.Host()
		if name := r.Sticky.LearnQuery; name != "" && !slices.Contains(s.secrets, name) {
			s.secrets = append(s.secrets, name)
		}
	}
	for _, rt := range s.routes {
		if rt.Files.Root != "" {
			rt.site = siteOf(rt, s.routes)
			if rt.FastCGI.HasOtherScripts() {
				s.scripted = append(s.scripted, rt)
			}
		}
	}
	s.headers = header.NewRules(&s.cfg.Headers)
	s.Table = route.NewTable(s.cfg.Routes, s.routes, own)
	shareRoots(&s.Table, s.routes)
	return s
}

// upstreamSettings returns the settings for connections to an instance. An instance in
// maintenance has no idle connections.
func upstreamSettings(c *route.Config, in *balance.Info) upstream.Settings {
	s := upstream.Settings{
		Connect: c.ConnectTimeout(in.Service), Send: c.Timeouts.Send, Idle: c.Timeouts.InstanceIdle,
		MaxIdle: c.Limits.IdlePerInstance, ResponseHead: int(c.Limits.ResponseHead), TLS: c.InstanceTLS, NamedElsewhere: in.NamedElsewhere,
	}
	if in.Maintenance {
		s.MaxIdle = 0
	}
	return s
}
