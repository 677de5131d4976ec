package config

import (
	"cmp"
	"context"
	"iter"
	"net"
	"path/filepath"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
)

// NamedAddresses returns the addresses that this agent's files, environment and flags give to instances
// and their checks. They may be ports of the agent itself.
func (r *Runtime) NamedAddresses() (all []endpoint.Named) {
	for _, n := range r.namedAddresses() {
		all = append(all, n)
		if !n.ForCheck { // any check may connect to its own instance
			n.ForCheck = true
			all = append(all, n)
		}
	}
	return all
}

// namedAddresses yields each address with the block that names it.
func (r *Runtime) namedAddresses() iter.Seq2[string, endpoint.Named] {
	return func(yield func(string, endpoint.Named) bool) {
		for _, s := range r.Services {
			host := cmp.Or(s.Address, catalog.DefaultAddress(r.Network.Advertise.String()))
			block, instance := "service."+s.ID, catalog.Instance{Address: host, Port: s.Port, Socket: s.Socket}.Addr()
			if !yield(block, endpoint.Named{Instance: s.ID, Addr: instance}) {
				return
			}
			for i, c := range s.Checks {
				at, addr := nth(block+".check", i), check.Addr(c, instance)
				if addr != instance && !strings.HasPrefix(r.Origins[at].Source, entrySource) && !yield(at, endpoint.Named{Instance: s.ID, ForCheck: true, Addr: addr}) {
					return
				}
			}
		}
	}
}

// NewOwn returns the list of the agent's own addresses, without listeners yet.
func (r *Runtime) NewOwn() *endpoint.Own {
	own := &endpoint.Own{}
	for _, prefix := range r.VirtualIP.Addresses {
		own.Virtual = append(own.Virtual, prefix.Addr())
	}
	return own
}

// warnOfOwnAddresses warns of instances and checks that are the agent itself.
func warnOfOwnAddresses(l *loader, r *Runtime) {
	own := r.NewOwn()
	for _, at := range r.listeners() {
		own.Set(at.option, net.TCPAddrFromAddrPort(at.at))
	}
	for block, n := range r.namedAddresses() {
		if endpoint.IsSocket(n.Addr) {
			if n.Addr == r.Redis.Socket || n.Addr == cmp.Or(r.API.Socket, filepath.Join(r.Node.DataDir, datadir.Socket)) {
				l.warn(block, nil, "socket "+n.Addr+" "+endpoint.ErrOwn.Error()+", whose proxy and checks never connect to it: name a port instead")
			}
		} else if err := (endpoint.Dialer{Own: own}).Vet(context.Background(), n.Addr); err != nil && n.ForCheck {
			l.warn(block, nil, err.Error()+", so this checks the agent and not the instance")
		} else if err != nil {
			l.warn(block, nil, err.Error()+", so the service's visitors can do there what the users of this machine can")
		}
	}
}
