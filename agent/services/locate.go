package services

import (
	"context"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/api"
)

// locateAll looks for the instances without an address until ctx ends: when one is registered,
// and every second. Health checks cannot do this, because an instance may have none that connects.
func (s *Services) locateAll(ctx context.Context) error {
	if s.fallback == "" {
		return nil
	}
	for {
		for _, i := range s.Instances() {
			if r, _, err := s.Registration(i.ID); err == nil && r.Address == "" && r.Socket == "" {
				s.locate(ctx, r)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.registered:
		case <-time.After(beat.Next(time.Second)):
		}
	}
}

// locate finds out whether an instance listens on loopback, or only on the machine's address.
func (s *Services) locate(ctx context.Context, r api.ServiceRegistration) {
	loopback, found := catalog.DefaultAddress(s.Address), s.Found(r)
	switch {
	case found == loopback:
		// This is final. While the application restarts, its requests must not go to another
		// process that has the same port on the machine's address.
	case s.listens(ctx, r, loopback):
		s.SetFound(r, loopback)
	case found != "" || !s.listens(ctx, r, s.fallback):
	case s.listens(ctx, r, loopback): // it has just started, on all addresses
		s.SetFound(r, loopback)
	default:
		s.log.Warn("instance does not listen on loopback, so other agents connect to it without the encrypted tunnel; set its address to confirm this",
			"instance", r.ID, "address", s.fallback)
		s.SetFound(r, s.fallback)
	}
}

// listens reports whether the instance's port accepts a connection on an address, and is not the agent's.
func (s *Services) listens(ctx context.Context, r api.ServiceRegistration, address string) bool {
	r.Address = address
	connect := api.ServiceCheck{TCP: strconv.Itoa(r.Port), Timeout: api.Duration(tryTime)}
	at := s.target(r)
	at.TLS = nil // a wrong certificate does not mean that it listens elsewhere
	return check.Try(ctx, at, connect) == nil && ctx.Err() == nil
}
