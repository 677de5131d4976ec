package proxy

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Witnesses are the other sources of evidence that an instance leaves requests waiting.
type Witnesses interface {
	// Probe has an instance's agent send it GET /, and waits for the response until ctx ends.
	Probe(context.Context, Place) ProbeResult
	// Delays returns what the other proxies have published of theirs.
	Delays() map[Place][]balance.Delays
}

type noWitnesses struct{}

func (noWitnesses) Probe(context.Context, Place) ProbeResult { return ProbeFailed }
func (noWitnesses) Delays() map[Place][]balance.Delays       { return nil }

// ProbeResult is how an instance has treated a probe.
type ProbeResult uint8

// The results.
const (
	ProbeFailed   ProbeResult = iota // with a status from 500, or for any reason other than time
	ProbeAnswered                    // with a lower status
	ProbeSilent
)

// An instance is silent if it leaves a probe unanswered for leastSilence, and for slowerBy times as long as a sibling.
const (
	promptProbe  = time.Second // a sibling is asked only after this time
	leastSilence = 3 * time.Second
	mostSilence  = 12 * time.Second
	slowerBy     = 4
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
	r.others = r.witnesses.Delays()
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
	r.log.Warn("instance ejected", "instance", i.ID, "member", i.Name, "addr", i.Addr, "service", i.Service, "for", length,
		"reason", "it leaves its requests waiting while other instances answer")
}

// Probe implements balance.Reviewer.
func (r reviewer) Probe(i, sibling *balance.Instance) {
	r.probes.Go(func() { i.Probed(r.isSilent(i, sibling)) })
}

// isSilent BLOCKS for up to mostSilence.
func (r reviewer) isSilent(i, sibling *balance.Instance) bool {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	began, result := time.Now(), make(chan ProbeResult, 1)
	r.probes.Go(func() { result <- r.witnesses.Probe(ctx, placeOf(i)) })
	staysSilent := func(limit time.Duration) bool {
		select {
		case got := <-result:
			return got == ProbeSilent
		case <-time.After(limit - time.Since(began)):
			return len(result) == 0 || <-result == ProbeSilent
		case <-ctx.Done():
			return false
		}
	}
	if sibling == nil {
		return staysSilent(leastSilence)
	}
	if !staysSilent(promptProbe) {
		return false
	}
	took, ok := r.timeProbe(sibling)
	return ok && staysSilent(max(leastSilence, slowerBy*took))
}

// timeProbe returns how long an instance takes to answer a probe. It reports false if that is too long to compare with.
func (r reviewer) timeProbe(i *balance.Instance) (time.Duration, bool) {
	ctx, cancel := context.WithTimeout(r.ctx, mostSilence/slowerBy)
	defer cancel()
	began := time.Now()
	result := r.witnesses.Probe(ctx, placeOf(i))
	return time.Since(began), result == ProbeAnswered
}
