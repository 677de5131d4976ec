package proxy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// Totals are the sums over all instances.
type Totals struct {
	InFlight    int64
	Requests    uint64
	NewSessions uint64
	Failures    uint64
}

func (t *Totals) add(b *balance.Backend) {
	t.InFlight += b.InFlight.Load()
	t.Requests += b.Requests.Load()
	t.NewSessions += b.NewSessions.Load()
	t.Failures += b.Failures.Load()
}

// lateFor is how long a deregistered instance without requests may still get one that
// was decided before.
const lateFor = 5 * time.Minute

// retiring is an instance that is deregistered, or whose member has failed. Its remaining requests,
// streams and tunnels are counted.
type retiring struct {
	*balance.Backend
	busy time.Time // when it last had any
}

// retireLocked adds the final counts of instances that have had no request for long to
// p.retired.
func (p *Proxy) retireLocked(now time.Time) {
	p.retiring = slices.DeleteFunc(p.retiring, func(r *retiring) bool {
		if r.InFlight.Load() > 0 {
			r.busy = now
		}
		if now.Sub(r.busy) <= lateFor {
			return false
		}
		p.retired.add(r.Backend)
		return true
	})
	p.retired.InFlight = 0 // a request that has just come will not be subtracted
}

// Totals returns the sums over all instances, also deregistered ones. All but InFlight
// only grow.
func (p *Proxy) Totals() Totals {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.retired
	for _, r := range p.retiring {
		t.add(r.Backend)
	}
	for _, b := range p.backends {
		t.add(b)
	}
	return t
}

// Traffic is the traffic of this proxy to one instance.
type Traffic struct {
	InFlight int64  // requests, streams and tunnels now
	Open     bool   // more may follow
	Addr     string // where those go
	Replaced int64  // of InFlight, those at addresses that the instance had before
}

// Traffic returns the traffic to a member's instances, by their ids. Deregistered
// instances are included while they have requests.
func (p *Proxy) Traffic(of member.ID) map[string]Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := map[string]Traffic{}
	add := func(b *balance.Backend, retired bool) {
		if n := b.InFlight.Load(); b.Target().Member == of && n > 0 {
			t := out[b.Target().ID]
			if t.InFlight += n; retired {
				t.Replaced += n
			}
			out[b.Target().ID] = t
		}
	}
	for _, r := range p.retiring {
		add(r.Backend, true)
	}
	for _, b := range p.backends {
		add(b, false)
	}
	for i := range p.input {
		if in := &p.input[i]; in.Member == of && !in.Maintenance {
			t := out[in.ID]
			t.Open, t.Addr = true, in.Addr
			out[in.ID] = t
		}
	}
	return out
}

// Place names an instance of a service.
type Place struct {
	Member member.ID
	ID     string
}

// MarshalText implements encoding.TextMarshaler, for the keys of maps.
func (p Place) MarshalText() ([]byte, error) { return []byte(string(p.Member) + "/" + p.ID), nil }

// UnmarshalText is the inverse of MarshalText.
func (p *Place) UnmarshalText(text []byte) error {
	id, rest, _ := strings.Cut(string(text), "/")
	p.Member, p.ID = member.ID(id), rest
	return nil
}

// Usage returns what this proxy has sent to the instances of a service lately.
func (p *Proxy) Usage(service string) map[Place]balance.Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := map[Place]balance.Usage{}
	for _, b := range p.backends {
		if b.Target().Service != service {
			continue
		}
		at := Place{b.Target().Member, b.Target().ID}
		u := b.Usage()
		if old, twice := out[at]; twice { // it has moved to another address
			u.Add(old)
		}
		out[at] = u
	}
	return out
}

// EvenOut moves clients between the instances of a service until then. From names those that
// have too many, to says how many more others can have.
func (p *Proxy) EvenOut(service string, from map[Place]balance.Surplus, to map[Place]uint64, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.services[service]
	if s == nil {
		return
	}
	e := &balance.Redistribution{Until: until, From: map[*balance.Backend]balance.Surplus{}}
	for _, b := range p.backends {
		at := Place{b.Target().Member, b.Target().ID}
		if b.Target().Service != service {
			continue
		}
		if n, ok := from[at]; ok {
			e.From[b] = n
		}
		if n := to[at]; n > 0 {
			e.To = append(e.To, balance.Room{Backend: b, Clients: n})
		}
	}
	slices.SortFunc(e.To, func(a, b balance.Room) int {
		return cmp.Or(cmp.Compare(a.Target().Member, b.Target().Member), cmp.Compare(a.Target().ID, b.Target().ID))
	})
	s.Redistribute(e)
}

// Counters returns the counters of each present instance, in no order.
func (p *Proxy) Counters() []balance.Counters {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := make([]balance.Counters, 0, len(p.backends))
	for _, b := range p.backends {
		list = append(list, b.Counters())
	}
	return list
}

// Waiting returns how many requests of each route are queued now.
func (p *Proxy) Waiting() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make(map[string]int, len(p.states))
	for name, s := range p.states {
		out[name] = s.Waiting()
	}
	return out
}
