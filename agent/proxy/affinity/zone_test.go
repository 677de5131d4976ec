package affinity

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// inZones returns instances as an agent in zone a sees them. A word such as "a1:full" names one, its member and
// its tag, and lists its states. The first letter is its zone.
func inZones(r *route.Route, layout string, now time.Time) *balance.Candidates {
	var list []*balance.Instance
	g := &balance.Service{}
	for word := range strings.FieldsSeq(layout) {
		name, _, _ := strings.Cut(word, ":")
		is := func(state string) bool { return strings.Contains(word, ":"+state) }
		b := balance.NewBackend(upstream.New(upstream.Key{Service: "s", ID: name}, upstream.Settings{}, upstream.Options{}), g)
		in := balance.Info{
			Service: "s", ID: name, Member: member.ID(name), Weight: 1, Health: balance.Passing, MaxConnections: 1,
			InZone: name[0] == 'a', Local: name == "a1", Backup: is("backup"), Draining: is("draining"),
		}
		switch {
		case is("critical"):
			in.Health = balance.Critical
		case is("avoided"): // as while it is ejected
			b.RecordRefusal(now)
		case is("full"):
			b.InFlight.Add(1)
		}
		list = append(list, b.Update(in, name, now))
	}
	return balance.NewCandidates(r, g, &balance.Rotation{}, list)
}

// outcome names the next instance, or says why there is none.
func outcome(c *Chooser) string {
	switch i := c.Next(); {
	case i != nil:
		return i.ID
	case c.WaitFor != nil:
		return "waits for " + c.WaitFor.ID
	case c.Full:
		return "waits"
	}
	return "none"
}

func TestPreferZone_newClients(t *testing.T) {
	t.Parallel()
	for _, how := range []route.Balance{route.RoundRobin, route.WeightedRoundRobin, route.Random, route.LeastLoad, route.Hash} {
		for layout, want := range map[string]string{
			"a1 a2 b1 c1":                        "a1 a2",
			"a1:full a2 b1":                      "a2",
			"a1:full a2:full b1 c1":              "b1 c1",
			"a1:full a2:avoided b1 c1:full":      "b1",
			"a1:critical a2:draining b1 c1":      "b1 c1",
			"a1:avoided b1 c1":                   "b1 c1",
			"a1:avoided b1:avoided":              "a1",
			"a1:full b1:avoided":                 "waits",
			"a1:full b1:full a2:backup":          "waits",
			"a1:avoided b1:full a2:backup":       "waits",
			"a1:full a2:backup b1:backup":        "waits",
			"a1:backup b1":                       "b1",
			"a1:backup b1:backup c1:critical":    "a1",
			"a1:backup:full b1:backup":           "b1",
			"b1 c1":                              "b1 c1", // so it is for an agent without a zone
			"b1:full a1:backup":                  "waits",
			"a1:critical b1:backup:full c1:full": "waits",
		} {
			now, got := time.Now(), map[string]bool{}
			all := inZones(&route.Route{Prefer: route.PreferZone, Balance: how}, layout, now)
			for n := range 200 {
				got[outcome(&Chooser{Picker: balance.Picker{Now: now}, Candidates: all, Client: &Client{}, HashKey: fmt.Append(nil, n)})] = true
			}
			if got := strings.Join(slices.Sorted(maps.Keys(got)), " "); got != want {
				t.Errorf("%s, %s: got %q, want %q", how, layout, got, want)
			}
		}
	}
}

func TestPreferZone_retriesLeaveTheZoneLast(t *testing.T) {
	t.Parallel()
	now := time.Now()
	c := &Chooser{Picker: balance.Picker{Now: now}, Client: &Client{}}
	c.Candidates = inZones(&route.Route{Prefer: route.PreferZone}, "b1 a1 a2 a3:backup", now)
	for n, want := range []string{"a1", "a2", "b1", "a3", "none"} {
		if got := outcome(c); got != want {
			t.Fatalf("try %d: %s, want %s", n+1, got, want)
		}
	}
}

func TestPreferLocal_waitsForAFullInstance(t *testing.T) {
	t.Parallel()
	c := &Chooser{Client: &Client{}, Candidates: inZones(&route.Route{Prefer: route.PreferLocal}, "a1:full a2 b1", time.Now())}
	if got := outcome(c); got != "waits" {
		t.Errorf("got %s", got)
	}
}

// ownedSessions are at these members, the owner first. That has been so for a minute.
type ownedSessions struct {
	Sessions
	at []member.ID
}

func (s ownedSessions) Locate(uint16) (member.ID, []member.ID, time.Duration) {
	return s.at[0], s.at[1:], time.Minute
}

func TestPreferZone_knownUsers(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		layout, own string
		session     []member.ID
		strict      bool
		want        string
	}{
		"stays in another zone":                {"a1 b1", "b1", []member.ID{"b1", "a1"}, false, "b1"},
		"waits for its own":                    {"a1:full b1", "a1", []member.ID{"a1", "b1"}, false, "waits for a1"},
		"waits for its own in another zone":    {"a1 b1:full", "b1", []member.ID{"b1", "a1"}, false, "waits for b1"},
		"follows an owner in the zone":         {"a1 a2 b1", "a1", []member.ID{"a2"}, false, "a2"},
		"does not follow out of the zone":      {"a1 a2 b1", "a1", []member.ID{"b1", "a2"}, false, "a1"},
		"does not follow between other zones":  {"a1 b1 c1", "b1", []member.ID{"c1", "a1"}, false, "b1"},
		"returns to an owner in the zone":      {"a1 b1", "b1", []member.ID{"a1"}, false, "a1"},
		"fails over to a replica in the zone":  {"a1:critical a2 a3 b1", "a1", []member.ID{"b1", "a3"}, false, "a3"},
		"fails over to the zone before a copy": {"a1:avoided a2 b1 c1", "a1", []member.ID{"b1", "c1"}, false, "a2"},
		"fails over out of a full zone":        {"a1:critical a2:full b1", "a1", []member.ID{"a2"}, false, "b1"},
		"fails over to an owner elsewhere":     {"a1:critical b1 c1", "a1", []member.ID{"c1", "b1"}, false, "c1"},
		"strict: a replica in the zone":        {"a1:critical a2 b1", "a1", []member.ID{"b1", "a2"}, true, "a2"},
		"strict: a copy before the zone":       {"a1:critical a2 b1", "a1", []member.ID{"a1", "b1"}, true, "b1"},
		"strict: no other zone without a copy": {"a1:critical a2:full b1", "a1", []member.ID{"a2"}, true, "waits for a2"},
	} {
		now := time.Now()
		r := &route.Route{Prefer: route.PreferZone, Sticky: route.Sticky{Follow: route.FollowOwner, Strict: tc.strict}}
		client := &Client{Resolver: &Resolver{sessions: ownedSessions{at: tc.session}}}
		client.State, client.Tag, client.hash, client.issued = ValidID, tc.own, 1, now.Add(-time.Hour)
		client.request, client.Placement.entered = &http1.Request{}, now.Unix() // so it does not move for the zone alone
		if got := outcome(&Chooser{Picker: balance.Picker{Now: now}, Candidates: inZones(r, tc.layout, now), Client: client}); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestPreferZone_choosingDoesNotAllocate(t *testing.T) {
	for _, layout := range []string{"a1 b1 c1", "a1:full b1 c1"} {
		c := &Chooser{Client: &Client{}, Candidates: inZones(&route.Route{Prefer: route.PreferZone, Balance: route.WeightedRoundRobin}, layout, time.Now())}
		if n := testing.AllocsPerRun(100, func() { c.Reset(); c.Next() }); n > 0 {
			t.Errorf("%s: %v allocations", layout, n)
		}
	}
}

// boundTo returns the chooser of an agent in zone a for a browser whose session has long been at member c1.
func boundTo(own, layout string, now time.Time) *Chooser {
	r := &route.Route{Prefer: route.PreferZone, Sticky: route.Sticky{Follow: route.FollowOwner}}
	client := &Client{Resolver: &Resolver{sessions: ownedSessions{at: []member.ID{"c1"}}}, request: &http1.Request{}}
	client.State, client.Tag, client.hash, client.issued = ValidID, own, 1, now.Add(-time.Hour)
	return &Chooser{Picker: balance.Picker{Now: now}, Candidates: inZones(r, layout, now), Client: client}
}

func TestPreferZone_browsersEnterTheZone(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for layout, want := range map[string]string{
		"a1 b1 c1": "a1", "a1:full a2 b1": "a2", "a1:full b1 c1": "b1", "a1:avoided b1": "b1",
		"a1:draining b1": "b1", "a1:critical b1": "b1", "a1:backup b1": "b1",
	} {
		if got := outcome(boundTo("b1", layout, now)); got != want {
			t.Errorf("%s: got %q, want %q", layout, got, want)
		}
	}
	for name, change := range map[string]func(*Chooser){
		"no prefer":         func(c *Chooser) { c.Route.Prefer = "" },
		"follow = instance": func(c *Chooser) { c.Route.Sticky.Follow = route.FollowInstance },
		"strict":            func(c *Chooser) { c.Route.Sticky.Strict = true },
		"Socket.IO":         func(c *Chooser) { c.Client.Placement.socket = true },
		"authenticated":     func(c *Chooser) { c.Pinned = c.ByTag["b1"] },
	} {
		c := boundTo("b1", "a1 b1", now)
		change(c)
		if got := outcome(c); got != "b1" {
			t.Errorf("%s: moved to %s", name, got)
		}
	}
}

func TestPreferZone_cookieDelaysTheNextMove(t *testing.T) {
	t.Parallel()
	now := time.Now()
	c := boundTo("b1", "a1 b1", now)
	tag, p := c.Place(c.Next(), &http1.Response{}, "id", false)
	for after, want := range map[time.Duration]string{-time.Second: "b1", zonePause - time.Second: "b1", zonePause: "a1"} {
		next := boundTo("b1", "a1 b1", now.Add(after)) // as the agent of yet another zone sees it
		next.Client.Placement = readPlacement([]byte("id." + tag + p.String()))
		if got := outcome(next); got != want {
			t.Errorf("after %s: got %s, want %s", after, got, want)
		}
	}
}

func TestPreferZone_ownerElsewhereDoesNotPreventEvening(t *testing.T) {
	t.Parallel()
	now := time.Now()
	c := boundTo("a1", "a1 a2 c1", now)
	g := &balance.Service{}
	c.Candidates = balance.NewCandidates(c.Route, g, &balance.Rotation{}, slices.Concat(c.Active, c.Overflow))
	g.Redistribute(&balance.Redistribution{
		Until: now.Add(time.Second), From: map[*balance.Backend]balance.Surplus{c.ByTag["a1"].Backend: {Before: 2}},
		To: []balance.Room{{Backend: c.ByTag["a2"].Backend, Clients: 1}},
	})
	if got := outcome(c); got != "a2" {
		t.Errorf("got %s", got)
	}
}
