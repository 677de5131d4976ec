package agent_test

import (
	"strings"
	"testing"
)

// A weight set by the API applies on all agents at once, and moves no client. If all
// weights are 0, new clients get 503.
func TestWeight_setByAPICountsOnAllAgents(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2)
	sh := s.shops[0]
	cookie := s.at(t, s.agents[1], sh)
	if err := sh.agent.Services.SetWeight(sh.id, 0); err != nil {
		t.Fatal(err)
	}
	s.everywhere(t, "new clients go to others", sh, false)
	for _, a := range s.agents {
		if r, cookies := s.ask(t, a, "/", cookie); r.shop != sh.name || len(cookies) != 0 {
			t.Errorf("a bound client got %s, cookies %v", r.shop, cookies)
		}
	}
	other := s.shops[1]
	if err := other.agent.Services.SetWeight(other.id, 0); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.agents {
		s.await(t, "nobody takes new clients", func() bool {
			r, _ := s.ask(t, a, "/", "")
			return r.status == 503 && strings.Contains(r.body, "weight 0") && r.header.Get("Retry-After") != ""
		})
		if r, _ := s.ask(t, a, "/", cookie); r.shop != sh.name {
			t.Errorf("a bound client got %s", r.shop)
		}
	}
}
