package services

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/tunnel"
	"github.com/rondel-project/rondel/api"
)

var errNotUpgraded = fault.New(fault.ErrConflict, errors.New("an instance with a unix socket or FastCGI needs all agents to be upgraded"))

// dialLocal connects another agent's proxy to an instance that only this agent can reach.
func (s *Services) dialLocal(ctx context.Context, instance string) (net.Conn, error) {
	r, _, err := s.Registration(instance)
	i := s.place(r)
	if err != nil || !i.OnLoopback() && !i.NeedsOwnAgent() {
		return nil, tunnel.ErrUnknown
	}
	nc, err := endpoint.Dial(ctx, i.Addr())
	if err == nil && i.Protocol == catalog.FastCGI {
		nc = fastcgi.NewConn(nc, instance, s.log)
	}
	return nc, err
}

// mayRegister rejects what only the configuration file may define.
func (s *Services) mayRegister(r api.ServiceRegistration) error {
	if s.place(r).NeedsOwnAgent() && s.IsMixed() {
		return errNotUpgraded // after a rollback the agent could not read its registrations
	}
	// The agent's own sockets ask for no token, so the proxy would open them to everybody.
	if socket, err := os.Stat(r.Socket); err == nil {
		for _, path := range s.OwnSockets() {
			if own, err := os.Stat(path); err == nil && os.SameFile(socket, own) {
				return fmt.Errorf("%w: socket = %q: belongs to the agent itself", catalog.ErrInvalid, r.Socket)
			}
		}
	}
	return nil
}

// publishLocked sends a record to the other members, unless some of them cannot read it yet.
func (s *Services) publishLocked(key string, value []byte) {
	if catalog.NeedsProtocol3(value) && s.IsMixed() {
		if !s.withheld {
			s.log.Warn("instances with a unix socket or FastCGI get requests from this agent alone until all agents are upgraded")
		}
		s.withheld = true
		s.Others.DeleteLocal(key)
		return
	}
	s.Others.SetLocal(key, value)
}

// publishWithheld sends the records that have waited for the upgrade of the last member.
func (s *Services) publishWithheld() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.withheld || s.withdrawn || s.hidden || s.IsMixed() {
		return
	}
	s.withheld = false
	for key, value := range s.records {
		s.publishLocked(key, value)
	}
}
