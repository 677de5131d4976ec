package agent_test

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/httpapi"
)

// at returns a client that is bound to a shop.
func (s *site) at(t *testing.T, a *agenttest.Local, sh *shop) (cookie string) {
	t.Helper()
	for range 100 {
		if cookie, r := s.client(t, a); r.shop == sh.name {
			return cookie
		}
	}
	t.Fatalf("no client came to %s", sh.name)
	return ""
}

// No agent sends new clients to a draining instance. It keeps its clients until the
// deadline, then they move. A drain can be cancelled.
func TestDrain_ofAnInstanceIsKnownToAllAgents(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3)
	sh := s.shops[1]
	backend := sh.agent.Services
	cookie := s.at(t, s.agents[0], sh)
	if err := backend.SetMaintenance(sh.id, httpapi.Maintenance{Enable: true, Drain: true, Reason: "new version", Deadline: time.Hour}); err != nil {
		t.Fatal(err)
	}
	s.everywhere(t, "new clients go to others", sh, false)
	for _, a := range s.agents {
		if r, cookies := s.ask(t, a, "/", cookie); r.status != 200 || r.shop != sh.name || len(cookies) != 0 {
			t.Errorf("a bound client got %d of %s, cookies %v", r.status, r.shop, cookies)
		}
		found := false
		for _, i := range a.Frontend.Instances() {
			if i.ID == sh.id {
				found = true
				if !i.Drain || i.Reason != "new version" || i.DrainUntil.IsZero() || i.Health != "passing" {
					t.Errorf("%+v", i)
				}
			}
		}
		if !found {
			t.Error("the instance is not in the catalog")
		}
	}
	if err := backend.SetMaintenance(sh.id, httpapi.Maintenance{Enable: true, Drain: true, Deadline: time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.agents {
		s.await(t, "the client is moved, once", func() bool {
			r, cookies := s.ask(t, a, "/", cookie)
			if r.status != 200 {
				t.Fatalf("status %d", r.status)
			}
			return r.shop != sh.name && len(cookies) == 1
		})
	}
	if err := backend.SetMaintenance(sh.id, httpapi.Maintenance{Enable: false, Drain: true}); err != nil {
		t.Fatal(err)
	}
	s.everywhere(t, "new clients come again", sh, true)
}
