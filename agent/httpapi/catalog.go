package httpapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// services groups all instances by service.
func (s *Server) services() []api.CatalogService {
	out := []api.CatalogService{}
	for _, in := range s.instances() {
		if n := len(out); n == 0 || out[n-1].Name != in.Name {
			out = append(out, api.CatalogService{Name: in.Name, Tags: []string{}, Routes: list(s.o.Catalog.Routes(in.Name))})
		}
		svc := &out[len(out)-1]
		svc.Instances = append(svc.Instances, in)
		if passing(in) {
			svc.Passing++
		}
		for _, tag := range in.Tags {
			if i, ok := slices.BinarySearch(svc.Tags, tag); !ok {
				svc.Tags = slices.Insert(svc.Tags, i, tag)
			}
		}
	}
	return out
}

// instances returns all instances, sorted by service, member and id.
func (s *Server) instances() []api.CatalogInstance {
	out := list(slices.Clone(s.o.Catalog.Instances()))
	slices.SortFunc(out, func(a, b api.CatalogInstance) int {
		return cmp.Or(member.CompareNames(a.Name, b.Name), member.CompareNames(a.Member, b.Member), member.CompareNames(a.ID, b.ID))
	})
	for i := range out {
		out[i].Tags = list(out[i].Tags)
	}
	return out
}

// passing leaves out warnings, as Consul's parameter of that name does.
func passing(in api.CatalogInstance) bool { return !in.Maintenance && in.Health == "passing" }

// catalogService returns an empty list for a service that nobody has registered, as
// Consul does: it may be registered at any moment.
func (s *Server) catalogService(r *request) (any, error) {
	onlyPassing, err := r.flag("passing")
	if err != nil {
		return nil, err
	}
	if err := s.await(r, s.o.Catalog); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(s.instances(), func(in api.CatalogInstance) bool {
		return in.Name != r.names[0] || onlyPassing && !passing(in)
	}), nil
}

// balances keeps responses for a moment: each asks all members, and needs no token.
type balances struct {
	flights singleflight.Group // requests to the members, by service
	mu      sync.Mutex         // guards recent
	recent  map[string]balance
}

type balance struct {
	api.ServiceBalance
	at time.Time
}

const balanceAge = time.Second

func (s *Server) balance(r *request) (any, error) {
	name := r.names[0]
	out, err, _ := s.balances.flights.Do(name, func() (any, error) {
		if b, ok := s.balances.get(name); ok {
			return b, nil
		}
		// The response is also for others, who stay if this client disconnects.
		out, err := s.o.Catalog.Balance(context.WithoutCancel(r.Context()), name)
		if err != nil {
			return nil, err
		}
		out = completeBalance(out)
		s.balances.put(name, out)
		return out, nil
	})
	return out, err
}

func (b *balances) get(service string) (api.ServiceBalance, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.recent, func(_ string, old balance) bool { return time.Since(old.at) > balanceAge })
	found, ok := b.recent[service]
	return found.ServiceBalance, ok
}

func (b *balances) put(service string, now api.ServiceBalance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.recent[service] = balance{now, time.Now()}
}

func (s *Server) evenOut(r *request) (any, error) {
	all, err := r.flag("all")
	if err != nil {
		return nil, err
	}
	out, err := s.o.Catalog.EvenOut(r.Context(), r.names[0], all)
	return completeBalance(out), err
}

func completeBalance(b api.ServiceBalance) api.ServiceBalance {
	b.Instances, b.Reasons, b.Silent = list(b.Instances), list(b.Reasons), list(b.Silent)
	return b
}
