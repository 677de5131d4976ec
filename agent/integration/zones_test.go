package agent_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
)

func TestZones_routesPreferThemAndTheDoctorChecksThem(t *testing.T) {
	t.Parallel()
	zones := map[string]string{"m1": "a", "m2": "a", "m3": "b", "m4": "c"}
	inZone := func(cfg *config.Runtime) { cfg.Node.Zone = zones[cfg.Node.Name] }
	s := newSite(t, 3, 3, inZone)
	m1, m2, m3 := s.agents[0], s.agents[1], s.agents[2]
	uses := func(a *agenttest.Local, want ...string) {
		t.Helper()
		s.await(t, fmt.Sprint(a.Name, " sends new clients to ", want), func() bool {
			got := map[string]bool{}
			for range 6 {
				r, _ := s.ask(t, a, "/", "")
				got[r.shop] = true
			}
			return slices.Equal(slices.Sorted(maps.Keys(got)), want)
		})
	}
	s.await(t, "the route is written", func() bool {
		_, err := writeEntry(t, m1, "route", "shop", `{"prefer":"zone"}`)
		return err == nil // a busy member may not check it in time
	})
	uses(m1, "shop1", "shop2")
	uses(m2, "shop1", "shop2")
	uses(m3, "shop3")

	// A browser that arrives in another zone moves to an instance there.
	cookie, _ := s.client(t, m3)
	if r, _ := s.ask(t, m1, "/", cookie); r.shop != "shop1" && r.shop != "shop2" {
		t.Errorf("in another zone, the browser got %q", r.shop)
	}

	// A browser fails over within its zone, and leaves it only when no instance is left there.
	cookie = s.at(t, m1, s.shops[0])
	for n, want := range []string{"shop2", "shop3"} {
		s.shops[n].feels(t, "critical")
		uses(m1, want)
		if r, _ := s.ask(t, m1, "/", cookie); r.shop != want {
			t.Errorf("after a failure, the browser got %q, want %s", r.shop, want)
		}
	}
	s.shops[1].feels(t, "passing")
	uses(m1, "shop2")

	client, err := api.NewClient(api.Config{Address: "unix://" + m3.API.Socket})
	if err != nil {
		t.Fatal(err)
	}
	doctorSays := func(want string) {
		t.Helper()
		s.await(t, "the doctor says "+want, func() bool {
			d, err := client.Agent().Doctor(t.Context())
			return err == nil && strings.Contains(fmt.Sprint(d.Findings), want)
		})
	}
	doctorSays("zones warning zone a has 2 of 3 voters (m1 and m2): if it fails, the cluster has no leader add an agent in a third zone")
	s.addAgent(t, 3, inZone, func(cfg *config.Runtime) { cfg.Node.Witness = true })
	doctorSays("zones passing none of the 3 zones")
}
