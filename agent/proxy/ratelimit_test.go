package proxy

import (
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/fanout"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestRateLimit_holdsForTheCluster(t *testing.T) {
	t.Parallel()
	cfg := siteWith("", map[string]func(*route.Route){"/": func(r *route.Route) {
		r.Respond.Status, r.RateLimit = 200, route.RateLimit{Requests: 5, Per: 24 * time.Hour, Cluster: true}
	}})
	var calls atomic.Int32
	var frozen atomic.Bool
	agents, members := map[member.ID]*rig{}, map[member.ID]route.MemberAddress{"m1": {Port: "80"}, "m2": {Port: "80"}, "m3": {Port: "80"}}
	count := func(m member.ID, q Count) (Counted, error) {
		if calls.Add(1); frozen.Load() {
			return Counted{}, fanout.ErrSilent
		}
		return agents[m].Count(q)
	}
	for m := range members {
		agents[m] = startRig(t, setup{cfg: cfg, options: func(o *Options) { o.Count = count }})
	}
	for m, r := range agents {
		r.SetMemberAddresses(m, members)
	}
	passing := func(client, requests int) (n int) {
		for i := range requests {
			if strings.HasPrefix(agents[member.ID(fmt.Sprint("m", 1+i%3))].visit(t, fmt.Sprint("/|X-Forwarded-For: 192.0.2.", client)), "200") {
				n++
			}
		}
		return n
	}
	for client := range 6 {
		if n := passing(client, 15); n != 5 {
			t.Errorf("client %d: %d requests pass", client, n)
		}
	}
	calls.Store(0)
	frozen.Store(true)
	if n := passing(0, 15); n != 0 || calls.Load() != 0 {
		t.Errorf("at its limit, a client gets %d requests through and causes %d calls", n, calls.Load())
	}
	if n := passing(99, 30); n != 15 {
		t.Errorf("while the others are silent, %d requests pass, and not 5 at each agent", n)
	}
}

// An agent's copy of a bucket lags by the time that the replies took.
func TestCount_addsNoDelaysToAKnownBucket(t *testing.T) {
	t.Parallel()
	r := startRig(t, setup{cfg: siteWith("", map[string]func(*route.Route){"/": func(r *route.Route) {
		r.Name, r.Respond.Status, r.RateLimit = "limited", 200, route.RateLimit{Requests: 24, Per: 24 * time.Hour, Cluster: true}
	}})})
	q := Count{Route: "limited", Client: netip.MustParseAddr("192.0.2.1"), Used: 4 * time.Hour}
	for passed := 4; passed <= 24; passed++ {
		counted, err := r.Count(q)
		if err != nil || (counted.Wait == 0) != (passed < 24) {
			t.Fatalf("after %d requests: %+v, %v", passed, counted, err)
		}
		q.Used = counted.Used + 30*time.Minute
	}
}
