package frontend

import (
	"context"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/outcomes"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/proxy"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// SampleDelays returns what this member has to publish of the requests that instances leave waiting.
func (f *Frontend) SampleDelays() []outcomes.DelayRow {
	var own []outcomes.DelayRow
	for at, d := range f.proxy.Delays() {
		own = append(own, outcomes.DelayRow{Subject: outcomes.Subject{Member: at.Member, Instance: at.ID}, Delays: outcomes.Delays(d)})
	}
	return outcomes.PublishDelays(own, f.catalog.Snapshot().Delays(f.self))
}

// stuckInstances returns those that some proxy has found stuck, as faults.
func stuckInstances(s *catalog.Snapshot) (out []outcomes.Fault) {
	isStuck := map[outcomes.Subject]bool{}
	for _, r := range s.Delays("") {
		isStuck[r.Subject] = isStuck[r.Subject] || r.IsStuck
	}
	if len(isStuck) == 0 {
		return nil
	}
	for _, service := range s.Services() {
		for _, i := range s.Instances(service.Name) {
			if isStuck[outcomes.Subject{Member: i.Member, Instance: i.ID}] {
				subject := outcomes.Subject{Service: i.Name, Member: i.Member, Instance: i.ID}
				out = append(out, outcomes.Fault{Subject: subject, Share: outcomes.Share{Bad: 1, Of: 1}})
			}
		}
	}
	return out
}

func (f *Frontend) handleProbes() {
	rpc.Handle(f.transport, rpc.ProbeInstance, func(ctx context.Context, _ wire.Hello, id string) (proxy.ProbeResult, error) {
		return f.instances.Probe(ctx, id), nil
	})
}

// witnesses implements proxy.Witnesses.
type witnesses struct{ *Frontend }

// Delays implements proxy.Witnesses.
func (f witnesses) Delays() map[proxy.Place][]balance.Delays {
	out := map[proxy.Place][]balance.Delays{}
	for _, r := range f.catalog.Snapshot().Delays(f.self) {
		at := proxy.Place{Member: r.Member, ID: r.Instance}
		out[at] = append(out[at], balance.Delays(r.Delays))
	}
	return out
}

// Probe implements proxy.Witnesses. The instance's agent sends the request, since it knows how users address the instance.
func (f witnesses) Probe(ctx context.Context, at proxy.Place) proxy.ProbeResult {
	if at.Member == f.self {
		return f.instances.Probe(ctx, at.ID)
	}
	peer, ok := f.members.Peer(at.Member)
	if !ok {
		return proxy.ProbeFailed
	}
	result, err := rpc.Ask[proxy.ProbeResult](ctx, f.transport, peer.Addr, rpc.ProbeInstance, at.ID)
	if err != nil { // also if that agent is of an earlier release
		return proxy.ProbeFailed
	}
	return result
}
