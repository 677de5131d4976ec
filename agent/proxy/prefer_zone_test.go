package proxy

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// A request waits only when all zones are full, and then takes the first room in any of them.
func TestPreferZone_queuesForAllZones(t *testing.T) {
	t.Parallel()
	near, far := startGated(t, "near"), startGated(t, "far")
	apps := []balance.Info{limited(near, "m1", 1), limited(far, "m2", 1)}
	apps[0].InZone, apps[1].Member = true, "m2"
	r := startRig(t, setup{cfg: routeConfig(func(rt *route.Route) { rt.Prefer, rt.Queue.Timeout = route.PreferZone, time.Minute }), apps: apps})
	arrives := func(at *gatedApp, target string) {
		t.Helper()
		eventually(t, target+" at "+at.name, func() bool { return len(at.came) > 0 })
		if got := <-at.came; got != target {
			t.Fatalf("%s got %s, want %s", at.name, got, target)
		}
	}
	r.ask(t, "/1", "")
	arrives(near, "/1")
	r.ask(t, "/2", "")
	arrives(far, "/2")
	for _, next := range []*gatedApp{far, near} {
		r.ask(t, "/queued", "")
		eventually(t, "a request in the queue", func() bool { return r.queueLength("shop") == 1 })
		next.let <- struct{}{}
		arrives(next, "/queued")
	}
}

// A login moves a browser to the owner of its Redis key only if that is in the agent's zone.
func TestPreferZone_keysMoveBrowsersWithinTheZone(t *testing.T) {
	t.Parallel()
	s := startKeySite(t, func(s *keySite) {
		s.routes[0].Prefer, s.apps[0].InZone, s.apps[1].InZone = route.PreferZone, true, true
	})
	for owner, want := range map[int]string{2: "22", 3: "11"} {
		if got := s.visit(1, owner); got != want {
			t.Errorf("with a key at m%d, the browser was at %s, want %s", owner, got, want)
		}
	}
}
