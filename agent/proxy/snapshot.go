package proxy

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// snapshot has everything that decides about a request. It never changes, except that it makes the pool of a
// route when the first request needs it. So a change of instances does no work for each route.
type snapshot struct {
	*routing
	pools     []atomic.Pointer[pool]         // by routeEntry.number
	instances map[string][]*balance.Instance // by service; in order of member and id, the same on all agents
	tags      map[string]string              // of all usable instances: the service of each
	awaited   *awaited
	names     map[member.ID]string
	self      member.ID
	members   map[member.ID]route.MemberAddress
	proxies   []member.ID // the members that are present and have a proxy
	others    []member.ID // the members that are present, perhaps with this one
}

// pool has the instances that the requests of a route may go to.
type pool struct {
	*balance.Candidates
	targets route.Targets // of a route that redirects
	service resolve.Service
}

// poolOf returns the pool of one of the snapshot's routes.
func (s *snapshot) poolOf(rt *routeEntry) *pool {
	made := &s.pools[rt.number]
	if p := made.Load(); p != nil {
		return p
	}
	rt.state.pooling.Lock()
	defer rt.state.pooling.Unlock()
	if made.Load() == nil {
		made.Store(s.newPool(rt))
	}
	return made.Load()
}

// isSlowToPool reports whether poolOf would take too long for an event loop: a route that hashes scores each
// instance for thousands of buckets.
func (s *snapshot) isSlowToPool(rt *routeEntry) bool {
	return rt.Balance == route.Hash && s.pools[rt.number].Load() == nil
}

func (s *snapshot) newPool(rt *routeEntry) *pool {
	instances := s.instances[rt.Service]
	p := &pool{
		Candidates: balance.NewCandidates(&rt.Route, &rt.service.Service, &rt.state.Rotation, instances),
		targets:    rt.Targets(s.self, s.members),
	}
	isFastCGI := func(i *balance.Instance) bool { return i.Protocol == upstream.FastCGI }
	p.service.Exists = rt.NeedsService() || rt.service.served.Load() // an outage is a 503, not a 404
	p.service.FastCGI = slices.ContainsFunc(instances, isFastCGI)
	p.service.MayRunScripts = p.service.FastCGI || p.service.Exists && len(instances) == 0
	p.service.MayServeFiles = !p.service.FastCGI || slices.ContainsFunc(instances, func(i *balance.Instance) bool { return !isFastCGI(i) })
	return p
}

// buildLocked builds a snapshot from the routing and the instances.
func (p *Proxy) buildLocked(instances []*balance.Instance) *snapshot {
	s := &snapshot{
		routing: p.routing, pools: make([]atomic.Pointer[pool], len(p.routing.routes)), awaited: p.awaitedLocked(),
		instances: map[string][]*balance.Instance{}, tags: map[string]string{}, names: map[member.ID]string{},
		self: p.self, members: p.members, others: slices.Collect(maps.Keys(p.members)),
	}
	if p.count != nil {
		s.proxies = slices.DeleteFunc(slices.Clone(s.others), func(m member.ID) bool { return p.members[m].Port == "" })
	}
	for _, i := range instances {
		s.instances[i.Service] = append(s.instances[i.Service], i)
		s.names[i.Member] = i.Name
		if len(p.members) == 0 && !slices.Contains(s.others, i.Member) { // they are not known yet
			s.others = append(s.others, i.Member)
		}
		if i.IsUsable() && i.Tag != "" {
			s.tags[i.Tag] = i.Service
			for _, tag := range i.OtherTags {
				s.tags[tag] = i.Service
			}
		}
	}
	for name, list := range s.instances {
		p.services[name].served.Store(true)
		slices.SortFunc(list, func(a, b *balance.Instance) int {
			return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Addr, b.Addr))
		})
	}
	return s
}

// keyOf names an instance for the connections to it.
func (g *routing) keyOf(in *balance.Info) upstream.Key {
	k := in.Key()
	if k.UsesTLS() {
		k.TLS = g.upstreamSettings(in).TLS.Fingerprint
	}
	return k
}

// upstreamSettings returns the settings for connections to an instance. An instance in
// maintenance has no idle connections.
func (g *routing) upstreamSettings(in *balance.Info) upstream.Settings {
	c := &g.cfg
	s := upstream.Settings{
		Connect: cmp.Or(g.connect[in.Service], c.Timeouts.Connect), Send: c.Timeouts.Send, Idle: c.Timeouts.InstanceIdle,
		MaxIdle: c.Limits.IdlePerInstance, ResponseHead: int(c.Limits.ResponseHead), TLS: c.InstanceTLS, NamedElsewhere: in.NamedElsewhere,
	}
	if own, ok := c.ServiceTLS[in.Service]; ok {
		s.TLS = own
	}
	if in.Maintenance {
		s.MaxIdle = 0
	}
	return s
}
