package proxy

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Evidence is what the rest of the cluster knows of an instance that leaves requests waiting.
type Evidence interface {
	// Probe has an instance's agent send it GET /, and BLOCKS until that has taken some time. It reports whether the
	// agent has replied.
	Probe(context.Context, Place, time.Duration) (ProbeResult, bool)
	// Delays returns what the other proxies have published of theirs.
	Delays() map[Place][]balance.Delays
}

type noEvidence struct{}

func (noEvidence) Probe(context.Context, Place, time.Duration) (ProbeResult, bool) {
	return ProbeResult{}, false
}

func (noEvidence) Delays() map[Place][]balance.Delays { return nil }

// ProbeResult is how an instance has treated a probe.
type ProbeResult struct {
	Took   time.Duration // so far, if it still waits
	IsGood bool          // it was answered with a status below 500
}

// An instance is silent if it leaves a probe unanswered for leastSilence, and for slowerBy times as long as a sibling.
const (
	promptProbe    = time.Second // a sibling is asked only after this time
	slowestSibling = 3 * time.Second
	leastSilence   = 3 * time.Second
	slowerBy       = 4
)

// Delays returns what this proxy knows of the requests that each instance leaves waiting.
func (p *Proxy) Delays() map[Place]balance.Delays {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := map[Place]balance.Delays{}
	for key, b := range p.backends {
		if d := b.Delays(); d != (balance.Delays{}) {
			out[Place{key.Member, key.ID}] = d
		}
	}
	return out
}

// reviewer is the balance.Reviewer of a running proxy.
type reviewer struct {
	*Proxy
	ctx    context.Context
	probes *sync.WaitGroup
	others map[Place][]balance.Delays
}

// reviewAll reviews the instances of all services.
func (r reviewer) reviewAll(now time.Time) {
	r.mu.Lock()
	services, outliers := maps.Clone(r.services), r.routing.outliers
	r.mu.Unlock()
	r.others = r.evidence.Delays()
	for name, s := range services {
		s.Review(outliers[name], r, now)
	}
}

// outliersOf returns, for each service, the options of its first route that ejects instances.
func outliersOf(routes []route.Route) map[string]*route.Outlier {
	out := map[string]*route.Outlier{}
	for i := range routes {
		if r := &routes[i]; r.Outlier.Failures > 0 && out[r.Service] == nil {
			out[r.Service] = &r.Outlier
		}
	}
	return out
}

func placeOf(i *balance.Instance) Place { return Place{i.Member, i.ID} }

// OthersDelays implements balance.Reviewer.
func (r reviewer) OthersDelays(i *balance.Instance) []balance.Delays { return r.others[placeOf(i)] }

// OnStuck implements balance.Reviewer.
func (r reviewer) OnStuck(i *balance.Instance, length time.Duration) {
	r.log.Warn("instance ejected", "instance", i.ID, "member", i.Name, "addr", i.Addr, "service", i.Service, "at_least_for", length,
		"reason", "it leaves its requests waiting while other instances answer")
}

// Probe implements balance.Reviewer.
func (r reviewer) Probe(i, sibling *balance.Instance) {
	r.probes.Go(func() { i.Probed(r.isSilent(i, sibling)) })
}

// isSilent BLOCKS while it probes. It knows nothing if an agent cannot be asked, or if the sibling is no better.
func (r reviewer) isSilent(i, sibling *balance.Instance) (isSilent, isKnown bool) {
	limit := leastSilence
	if sibling != nil {
		if own, ok := r.evidence.Probe(r.ctx, placeOf(i), promptProbe); !ok || own.Took < promptProbe {
			return false, ok
		}
		other, ok := r.evidence.Probe(r.ctx, placeOf(sibling), slowestSibling)
		if !ok || !other.IsGood || other.Took > slowestSibling {
			return false, false
		}
		limit = max(limit, slowerBy*other.Took)
	}
	own, ok := r.evidence.Probe(r.ctx, placeOf(i), limit)
	return own.Took >= limit, ok
}
