package services

import (
	"slices"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/api"
)

// setChecks runs the checks of a registration, and of the instances for the addresses of its host name.
func (s *Services) setChecks(r api.ServiceRegistration, removed bool) {
	parts := s.Parts(r.ID)
	var ids []string
	for _, i := range parts {
		ids = append(ids, i.ID)
	}
	s.mu.Lock()
	before := s.checked[r.ID]
	if s.checked[r.ID] = ids; ids == nil {
		delete(s.checked, r.ID)
	}
	s.mu.Unlock()
	for _, id := range before {
		if !slices.Contains(ids, id) {
			s.checks.Remove(id)
		}
	}
	if removed {
		s.checks.Remove(r.ID)
		return
	}
	watch.Notify(s.registered)
	s.startChecks(r, s.checks.Set)
	for _, i := range parts {
		set := s.checks.SetProven // the catalog lets a new address begin healthy if it replaces all others
		for k, c := range i.Checks {
			if c.Health == catalog.Critical && r.Checks[k].TTL == 0 {
				set = s.checks.Set
			}
		}
		r.ID = i.ID
		s.startChecks(r, set)
	}
}

// startChecks passes the checks of one instance to set, and publishes their states. Of a host name, each address is
// probed, and the registration gets the heartbeats. A name that does not exist is not probed.
func (s *Services) startChecks(r api.ServiceRegistration, set func(string, check.Target, []api.ServiceCheck)) {
	_, ip := catalog.SplitID(r.ID)
	h, _ := catalog.HostOf(r)
	checks, skipsProbes := slices.Clone(r.Checks), len(s.Parts(r.ID)) > 0 || s.IsMissing(h)
	for k, c := range checks {
		if c.TTL > 0 && ip.IsValid() || c.TTL == 0 && skipsProbes {
			checks[k] = api.ServiceCheck{}
		}
	}
	set(r.ID, s.target(r), checks)
	for _, c := range s.checks.States(r.ID) {
		s.SetCheck(r.ID, c.Index, c.Status, c.Reason)
	}
}

// checkAgain lets the instances with an id that are out of service pass their probes again before they get requests.
func (s *Services) checkAgain(id string) {
	registered, _ := catalog.SplitID(id)
	for _, i := range append(s.Instances(), s.Parts(registered)...) {
		if of, _ := catalog.SplitID(i.ID); i.ID != id && of != id || !i.Maintenance && !i.Moved {
			continue
		}
		if r, _, err := s.Registration(i.ID); err == nil {
			s.checks.Forget(i.ID)
			s.startChecks(r, s.checks.Set)
		}
	}
}
