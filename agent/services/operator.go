package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/api"
)

// Services implements httpapi.Services.
func (s *Services) Services() (out []api.Service) {
	for _, i := range s.Instances() {
		reg, _, err := s.Registration(i.ID)
		if err != nil {
			continue // deregistered meanwhile
		}
		v := api.Service{
			ID: i.ID, Name: i.Name, Address: s.place(reg).Address, Port: i.Port, Socket: i.Socket, Weight: i.Weight, Backup: i.Backup, Tags: append([]string{}, i.Tags...),
			Protocol: i.Protocol, SendProxy: i.SendProxy, MaxConnections: i.MaxConnections, SlowStart: api.Duration(i.SlowStart),
			Health: string(i.Health), Maintenance: i.Maintenance, Drain: i.Draining, Load: i.Load, Checks: []api.CheckStatus{},
		}
		if configured, ok := s.Overridden(i.ID); ok {
			v.Overrides = s.place(configured).Addr()
		}
		v.DrainUntil, v.Reason = i.Drain.Until, i.Drain.Reason
		if i.Maintenance {
			v.Reason = i.Reason
		}
		for k, c := range i.Checks {
			cs := api.CheckStatus{ID: s.checkID(i.ID, k), Status: string(c.Health), Output: c.Reason, Since: c.Since}
			if k < len(reg.Checks) {
				cs.ServiceCheck = reg.Checks[k]
			}
			v.Checks = append(v.Checks, cs)
		}
		v.Addresses, v.Lookup = s.addressesOf(reg)
		out = append(out, v)
	}
	return out
}

// addressesOf returns the instances for the addresses of a registration's host name, and why they may differ from what DNS has.
func (s *Services) addressesOf(r api.ServiceRegistration) (out []api.ServiceAddress, problem string) {
	for _, i := range s.Parts(r.ID) {
		_, ip := catalog.SplitID(i.ID)
		out = append(out, api.ServiceAddress{
			ID: i.ID, Address: ip.String(), Health: string(i.Health), Maintenance: i.Maintenance, Drain: i.Draining, Reason: cmp.Or(i.Reason, i.Drain.Reason),
		})
	}
	slices.SortFunc(out, func(a, b api.ServiceAddress) int { return member.CompareNames(a.ID, b.ID) })
	if h, _ := catalog.HostOf(r); len(out) < len(s.Addresses(h)) {
		problem = "addresses are left out: the id is too long, or the agent has reached its limit for the addresses of all names"
	}
	return out, cmp.Or(s.lookups.problem(r), problem)
}

// Register implements httpapi.Services.
func (s *Services) Register(r api.ServiceRegistration) (out api.RegisterResult, err error) {
	if err := s.needsRoute(r.Name); err != nil {
		return out, fault.New(fault.ErrConflict, err)
	}
	if err := s.mayRegister(context.Background(), r); err != nil {
		return out, err
	}
	if r.ID == "" {
		r.ID = r.DefaultID()
	}
	warnings := s.dropCheckIDs(&r)
	if _, err := catalog.Complete(r); err == nil {
		s.resolveNew(context.Background(), resolveWait, r)
	}
	if err := s.Local.Register(r); err != nil {
		return out, err
	}
	cfg := s.Config.Get()
	if cfg.Proxy.Listens() && len(cfg.Routes) > 0 && !cfg.HasRouteTo(r.Name) {
		s.log.Warn("registered an instance that gets no requests here: no route leads to its service", "instance", r.ID, "service", r.Name)
		warnings = append(warnings, fmt.Sprintf("%s gets no requests from this agent, because no route leads to service %s: add one to the configuration and reload it, as in route %[2]q { host = \"%[2]s.example.com\" }", r.ID, r.Name))
	}
	return api.RegisterResult{Warning: strings.Join(warnings, "; ")}, nil
}

// needsRoute refuses a second service where no route is configured: after a restart,
// either of them could get all requests.
func (s *Services) needsRoute(name string) error {
	cfg := s.Config.Get()
	known := s.Catalog.Snapshot().Services()
	if len(cfg.Routes) > 0 || !cfg.Proxy.Listens() || len(known) == 0 || slices.ContainsFunc(known, func(s catalog.Service) bool { return s.Name == name }) {
		return nil
	}
	return fmt.Errorf(`no route is configured, so service %[1]s gets all requests: add routes to the configuration and reload it, as in route %[1]q {} and route %[2]q { host = "%[2]s.example.com" }`,
		known[0].Name, name)
}

// SetMaintenance implements httpapi.Services. An instance that comes back has to pass its
// checks again before it gets requests: it may have been restarted meanwhile.
func (s *Services) SetMaintenance(id string, m httpapi.Maintenance) error {
	if !m.Enable {
		s.checkAgain(id)
	}
	if !m.Drain {
		return s.Local.SetMaintenance(id, m.Enable, m.Reason)
	}
	var d *catalog.Drain
	if m.Enable {
		d = &catalog.Drain{Reason: m.Reason}
		if m.Deadline > 0 {
			d.Until = time.Now().Add(m.Deadline)
		}
	}
	return s.SetDrain(id, d)
}

// maintenance is the question of an agent whose operator changes an instance here.
type maintenance struct {
	ID string
	httpapi.Maintenance
}

// SetMaintenanceAt implements httpapi.Services.
func (s *Services) SetMaintenanceAt(ctx context.Context, node, id string, m httpapi.Maintenance) error {
	if node == s.Config.Get().Node.Name {
		return s.SetMaintenance(id, m)
	}
	return s.change(ctx, node, rpc.Maintain, maintenance{id, m})
}

// weight is the question of an agent whose operator changes the weight of an instance here.
type weight struct {
	ID     string
	Weight int
}

// SetWeightAt implements httpapi.Services.
func (s *Services) SetWeightAt(ctx context.Context, node, id string, w int) error {
	if node == s.Config.Get().Node.Name {
		return s.SetWeight(id, w)
	}
	return s.change(ctx, node, rpc.SetWeight, weight{id, w})
}

// change asks another member to change one of its instances.
func (s *Services) change(ctx context.Context, node string, method byte, question any) error {
	addr, err := s.addrOf(node)
	if err != nil {
		return err
	}
	problem, err := rpc.Ask[string](ctx, s.transport, addr, method, question)
	if err != nil {
		return fault.New(fault.ErrUnavailable, fmt.Errorf("%s does not respond: %w", node, err))
	}
	if problem != "" {
		return fault.New(fault.ErrNotFound, fmt.Errorf("%s: %s", node, problem))
	}
	return nil
}

// maintain returns what is wrong with a request of another agent.
func (s *Services) maintain(_ context.Context, _ wire.Hello, m maintenance) (string, error) {
	if err := s.SetMaintenance(m.ID, m.Maintenance); err != nil {
		return err.Error(), nil
	}
	return "", nil
}

// weigh returns what is wrong with a request of another agent.
func (s *Services) weigh(_ context.Context, _ wire.Hello, w weight) (string, error) {
	if err := s.SetWeight(w.ID, w.Weight); err != nil {
		return err.Error(), nil
	}
	return "", nil
}
