package services

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/tunnel"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/api"
)

// dialLocal connects another agent's proxy to an instance that only this agent can reach.
func (s *Services) dialLocal(ctx context.Context, instance string) (net.Conn, error) {
	r, _, err := s.Registration(instance)
	if h, _ := catalog.HostOf(r); s.IsMissing(h) { // the other agent has not heard of it yet
		return nil, tunnel.ErrUnknown
	}
	i := s.place(r)
	if parts := s.Parts(instance); len(parts) > 0 { // the first has the clients of the registration's id
		instance = parts[0].ID
	}
	if _, i.IP = catalog.SplitID(instance); err != nil || !i.OnLoopback() && !i.NeedsOwnAgent() {
		return nil, tunnel.ErrUnknown
	}
	nc, err := endpoint.Dialer{Own: s.Own, Instance: instance, Name: i.Address, IP: i.IP}.Dial(ctx, i.Addr())
	if err == nil && i.Protocol == catalog.FastCGI {
		nc = fastcgi.NewConn(nc, instance, s.privateFiles(), s.scriptLog).Relayed(s.roomFor)
	}
	return nc, err
}

// mayRegister rejects an instance that could get no requests, so that its owner learns the reason at once.
// What protects the agent is the same decision at each connection.
func (s *Services) mayRegister(ctx context.Context, r api.ServiceRegistration) error {
	at := s.place(r)
	if err := (endpoint.Dialer{Own: s.Own, Instance: r.ID}).Vet(ctx, at.Addr()); err != nil {
		return fmt.Errorf("%w: %w", catalog.ErrInvalid, err)
	}
	for i, c := range r.Checks {
		if err := s.target(r).Dialer.Vet(ctx, check.Addr(c, at.Addr())); err != nil {
			return fmt.Errorf("%w: check[%d]: %w", catalog.ErrInvalid, i+1, err)
		}
	}
	// Stored registrations and files may have these spellings, so the rules of package catalog allow them.
	switch ip, err := netip.ParseAddr(r.Address); {
	case err != nil:
	case ip.Unmap().WithZone("").IsUnspecified():
		return fmt.Errorf("%w: address = %q: must be one address, not a wildcard", catalog.ErrInvalid, r.Address)
	case ip.Zone() != "" && (len(ip.Zone()) > option.MaxName || !option.IsName(ip.Zone())):
		return fmt.Errorf("%w: address = %q: must have the name of an interface after the %%", catalog.ErrInvalid, r.Address)
	}
	return nil
}

// publishLocked sends a record to the other members.
// While this agent stops or starts, the record says so, because users of the instance may want to wait.
func (s *Services) publishLocked(key string, value []byte) {
	switch {
	case s.hidden && s.admitted:
		value = nil
	case s.hidden, s.withdrawn:
		value = catalog.AsAway(value)
	}
	if value == nil {
		s.Others.DeleteLocal(key)
		return
	}
	s.Others.SetLocal(key, value)
}
