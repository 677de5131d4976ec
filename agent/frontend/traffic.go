package frontend

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/outcomes"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/proxy"
	"github.com/rondel-project/rondel/api"
)

// traffic is what one proxy sends to the instances of one agent, by the instance's id.
type traffic = map[string]instanceTraffic

type instanceTraffic struct {
	proxy.Traffic
	Responses *api.Responses `json:",omitempty"` // at Addr
}

// trafficTo returns what this proxy sends to the instances of a member.
func (f *Frontend) trafficTo(id member.ID) traffic {
	all := traffic{}
	for instance, t := range f.proxy.Traffic(id) {
		all[instance] = instanceTraffic{Traffic: t}
	}
	f.window.mu.Lock()
	recent := f.window.Recent()
	f.window.mu.Unlock()
	for _, c := range f.proxy.Counters() {
		if t := all[c.ID]; c.Member == id && t.Open {
			total, lately := countsOf(c), recent[subjectOf(c)]
			if total.Requests <= lately.Requests { // the rest were of the version before
				lately = total
			}
			t.Responses = &api.Responses{Total: api.ResponseCounts(total), Recent: api.ResponseCounts(lately), Host: c.Origin.Host, HTTPS: c.Origin.HTTPS}
			all[c.ID] = t
		}
	}
	return all
}

// addResponses adds those of one proxy to a sum, which may be nil.
func addResponses(sum, r *api.Responses) *api.Responses {
	if sum == nil {
		return r
	}
	plus := func(a, b api.ResponseCounts) api.ResponseCounts {
		return api.ResponseCounts(outcomes.Counts(a).Plus(outcomes.Counts(b)))
	}
	if r.Host != "" && (sum.Host == "" || r.Total.Requests > sum.Total.Requests) {
		sum.Host, sum.HTTPS = r.Host, r.HTTPS
	}
	sum.Total, sum.Recent = plus(sum.Total, r.Total), plus(sum.Recent, r.Recent)
	return sum
}

// trafficQuestion is the question of rpc.Traffic.
type trafficQuestion struct {
	Stopping bool `json:",omitempty"` // the caller stops: streams to its instances have to end
}

func (f *Frontend) handleTraffic() {
	rpc.Handle(f.transport, rpc.Traffic, func(_ context.Context, from wire.Hello, q trafficQuestion) (traffic, error) {
		all, open := f.trafficTo(from.ID), false
		for _, t := range all {
			open = open || t.Open
		}
		if q.Stopping && !open { // so that clients reconnect to other instances
			f.proxy.EndStreams(from.ID, remoteGrace)
		}
		return all, nil
	})
	rpc.Handle(f.transport, rpc.LastRequest, func(_ context.Context, _ wire.Hello, id string) (proxy.Decision, error) {
		return f.proxy.LastRequest(id), nil
	})
}

// otherTraffic asks all other members at once what their proxies send to the
// instances of this agent.
func (f *Frontend) otherTraffic(ctx context.Context, q trafficQuestion) []rpc.Reply[traffic] {
	all := rpc.AskAll[traffic](ctx, f.transport, f.members.Targets(), rpc.Traffic, q)
	for i := range all {
		if errors.Is(all[i].Err, syscall.ECONNREFUSED) { // its process has ended, and its requests with it
			all[i].Err = nil
		}
	}
	return all
}

// Routes implements httpapi.Catalog.
func (f *Frontend) Routes(service string) (out []string) {
	for _, r := range f.routes.To(f.config.Load().Routes, service) {
		for host, path := range r.Matches() {
			out = append(out, cmp.Or(host, "*")+path)
		}
	}
	return out
}

// LastRequest implements httpapi.Catalog.
func (f *Frontend) LastRequest(ctx context.Context, id string) *api.SessionRequest {
	all := rpc.AskAll[proxy.Decision](ctx, f.transport, f.members.Targets(), rpc.LastRequest, id)
	all = append(all, rpc.Reply[proxy.Decision]{Member: f.config.Load().Node.Name, Value: f.proxy.LastRequest(id)})
	last := slices.MaxFunc(all, func(a, b rpc.Reply[proxy.Decision]) int { return a.Value.Time.Compare(b.Value.Time) })
	d := last.Value
	if d.Time.IsZero() {
		return nil
	}
	m, _ := f.members.Member(member.ID(d.Member))
	return &api.SessionRequest{Time: d.Time, Proxy: last.Member, Instance: d.Instance, Member: m.Name, Chosen: string(d.Reason)}
}

// trafficPoll is the time between two questions of AwaitTraffic.
const trafficPoll = 100 * time.Millisecond

// AwaitTraffic waits until no other member has a request at the instances of this
// agent, or could send one: applications need this agent for the sessions of those
// requests. It waits no longer than the proxy waits for its own.
func (f *Frontend) AwaitTraffic(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, f.config.Load().Proxy.Timeouts.Drain)
	defer cancel()
	t := time.NewTicker(trafficPoll)
	defer t.Stop()
	for logged := false; ; {
		requests, busy := int64(0), []string{}
		for _, m := range f.otherTraffic(ctx, trafficQuestion{Stopping: true}) {
			for _, s := range m.Value {
				requests += s.InFlight
			}
			if m.Err != nil || len(m.Value) > 0 {
				busy = append(busy, m.Member)
			}
		}
		if len(busy) == 0 {
			return
		}
		if requests > 0 && !logged {
			logged = true
			f.log.Info("waiting for requests that other members have at the instances here", "requests", requests, "members", busy)
		}
		select {
		case <-ctx.Done():
			f.log.Warn("stopping while other members may have requests at the instances here", "requests", requests, "members", busy)
			return
		case <-t.C:
		}
	}
}

// Traffic asks all members how much they send to an instance of this agent.
func (f *Frontend) Traffic(ctx context.Context, id string) (out api.ServiceTraffic, err error) {
	reg, _, err := f.instances.Registration(id)
	if err != nil {
		return out, err
	}
	ids, current := map[string]bool{id: true}, map[string]bool{}
	for _, i := range f.catalog.Snapshot().Instances(reg.Name) {
		if registered, _ := catalog.SplitID(i.ID); i.Member == f.self && (registered == id || i.AddressID == id) {
			ids[i.ID], current[i.Addr()] = true, true
		}
	}
	var replaced api.ReplacedTraffic
	self := rpc.Reply[traffic]{Member: f.config.Load().Node.Name, Value: f.trafficTo(f.self)}
	out.Members = []string{}
	for _, t := range append(f.otherTraffic(ctx, trafficQuestion{}), self) {
		sends, sendsToOld := t.Err != nil, t.Err != nil
		for instance, s := range t.Value {
			if registered, _ := catalog.SplitID(instance); !ids[instance] && registered != id {
				continue
			}
			out.InFlight += int(s.InFlight)
			replaced.InFlight += int(s.Replaced)
			sends, sendsToOld = true, sendsToOld || s.Replaced > 0 || s.Open && !current[s.Addr]
			if s.Responses != nil && current[s.Addr] {
				out.Responses = addResponses(out.Responses, s.Responses)
			}
		}
		if sends {
			out.Members = append(out.Members, t.Member)
		}
		if sendsToOld {
			replaced.Members, out.Replaced = append(replaced.Members, t.Member), &replaced
		}
	}
	slices.SortFunc(replaced.Members, member.CompareNames)
	slices.SortFunc(out.Members, member.CompareNames)
	return out, nil
}
