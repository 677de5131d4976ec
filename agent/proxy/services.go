package proxy

import (
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// serviceState is the state of a service. It lasts while the service has an instance or a route.
type serviceState struct {
	balance.Service
	served atomic.Bool // it has had an instance

	refused throttle.Log // of warnings that TLS has failed
}

func (p *Proxy) serviceLocked(name string) *serviceState {
	s := p.services[name]
	if s == nil {
		s = &serviceState{}
		p.services[name] = s
	}
	return s
}

// updateServicesLocked sets the instances of the services that have some in a snapshot, or had in the one before.
func (p *Proxy) updateServicesLocked(before, now *snapshot) {
	for name, list := range now.instances {
		p.services[name].SetInstances(list)
	}
	for name := range before.instances {
		if now.instances[name] == nil {
			p.services[name].SetInstances(nil)
			p.forgetUnusedLocked(name)
		}
	}
}

// forgetUnusedLocked removes a service that has neither a route nor an instance.
func (p *Proxy) forgetUnusedLocked(name string) {
	if _, routed := p.routing.connect[name]; !routed && p.snap.Load().instances[name] == nil {
		delete(p.services, name)
	}
}
