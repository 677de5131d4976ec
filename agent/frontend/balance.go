package frontend

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/proxy"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

// evenFor is how long the proxies move clients after each request for that. It ends by
// itself, also if nobody is left to end it.
const evenFor = 10 * time.Second

// usageQuestion asks what a proxy sends to the instances of a service, and can have it move
// clients.
type usageQuestion struct {
	Service string
	From    map[proxy.Place]balance.Surplus // as for proxy.EvenOut; empty: nothing changes
	To      map[proxy.Place]uint64
}

type usages = map[proxy.Place]balance.Usage

func (f *Frontend) handleUsage() {
	rpc.Handle(f.transport, rpc.Usage, func(_ context.Context, _ wire.Hello, q usageQuestion) (usages, error) {
		return f.usage(q), nil
	})
}

func (f *Frontend) usage(q usageQuestion) usages {
	if len(q.From) > 0 {
		f.proxy.EvenOut(q.Service, q.From, q.To, time.Now().Add(evenFor))
	}
	return f.proxy.Usage(q.Service)
}

// Balance implements httpapi.Catalog.
func (f *Frontend) Balance(ctx context.Context, service string) (api.ServiceBalance, error) {
	out, _, err := f.balance(ctx, usageQuestion{Service: service})
	return out, err
}

// EvenOut implements httpapi.Catalog.
func (f *Frontend) EvenOut(ctx context.Context, service string, all bool) (api.ServiceBalance, error) {
	out, total, err := f.balance(ctx, usageQuestion{Service: service})
	if err != nil || out.Even {
		return out, err
	}
	q := usageQuestion{Service: service, From: map[proxy.Place]balance.Surplus{}, To: map[proxy.Place]uint64{}}
	for i, in := range f.catalog.Snapshot().Instances(service) {
		if i >= len(out.Instances) || out.Instances[i].ID != in.ID {
			break // it has changed meanwhile: the next request is right
		}
		at := proxy.Place{Member: in.Member, ID: in.ID}
		u := total[at]
		switch more := u.Count() - int(math.Round(out.Instances[i].Share*float64(out.Clients))); {
		case more > 0:
			q.From[at] = balance.Surplus{Before: u.Below(more)}
			if !all {
				q.From[at] = balance.Surplus{Before: u.Below(more), Stay: u.Clients}
			}
		case more < 0:
			q.To[at] = uint64(-more)
		}
	}
	out, _, err = f.balance(ctx, q)
	return out, err
}

// balance asks all proxies, and explains what they say.
func (f *Frontend) balance(ctx context.Context, q usageQuestion) (out api.ServiceBalance, total usages, err error) {
	instances := f.catalog.Snapshot().Instances(q.Service)
	if len(instances) == 0 {
		return out, nil, fault.New(fault.ErrNotFound, fmt.Errorf("service %s has no instances; `rondel services list` shows those of all services", q.Service))
	}
	total = f.usage(q)
	for _, r := range rpc.AskAll[usages](ctx, f.transport, f.members.Targets(), rpc.Usage, q) {
		if r.Err != nil {
			out.Silent = append(out.Silent, r.Member)
		}
		for at, u := range r.Value {
			sum := total[at]
			sum.Add(u)
			total[at] = sum
		}
	}
	out.Name, out.Since = q.Service, time.Now().Truncate(time.Minute).Add(-time.Minute).UTC()
	shares := f.shares(q.Service, instances)
	slots, equal := f.slots()
	for i, in := range instances {
		u := total[proxy.Place{Member: in.Member, ID: in.ID}]
		b := api.InstanceBalance{
			ID: in.ID, Member: in.MemberName, Share: math.Round(shares[i]*1000) / 1000, Clients: u.Count(), Requests: int(u.Requests),
			InFlight: int(u.InFlight), NewSessions: u.Sessions, Slots: slots[in.Member], TopClient: math.Round(u.TopShare*100) / 100,
		}
		if u.Since > 0 {
			b.Since = time.Unix(u.Since, 0).UTC()
		}
		out.Clients, out.Requests, out.Instances = out.Clients+b.Clients, out.Requests+b.Requests, append(out.Instances, b)
	}
	explain(&out, instances, equal)
	return out, total, nil
}

// slots returns how many slots each member serves, and how many an equal share is.
func (f *Frontend) slots() (out map[member.ID]int, equal int) {
	t, out := f.sessions.View().Table, map[member.ID]int{}
	up := 0
	for _, m := range t.Members {
		if m.State == ring.Up && !m.Witness && !m.Drain {
			up++
		}
	}
	for h := range t.Slots {
		if m := t.Member(t.Slots[h].Owner); m != nil {
			out[m.ID]++
		}
	}
	return out, ring.Slots / max(up, 1)
}

// shares returns which share of the new clients each instance gets.
func (f *Frontend) shares(service string, instances []catalog.Instance) []float64 {
	how := route.RoundRobin
	if routes := f.routes.To(f.config.Load().Routes, service); len(routes) > 0 {
		how = routes[0].Balance
	}
	out, sum := make([]float64, len(instances)), 0.0
	backups := !slices.ContainsFunc(instances, func(i catalog.Instance) bool { return !i.Backup && i.Health != catalog.Critical })
	for n, i := range instances {
		if i.Health == catalog.Critical || i.Draining || i.Maintenance || i.Weight == 0 || i.Backup != backups {
			continue
		}
		switch how {
		case route.RoundRobin, route.Hash:
			out[n] = 1
		case route.LeastLoad:
			out[n] = float64(i.Weight) * max(1-i.Load, 0.05)
		default:
			out[n] = float64(i.Weight)
		}
		sum += out[n]
	}
	for n := range out {
		if sum > 0 {
			out[n] /= sum
		}
	}
	return out
}
