package overview

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/api"
)

// cluster returns the state of a healthy cluster with 5,000 sessions on each member.
func cluster(members ...string) *State {
	s := &State{Ring: api.RingInfo{Leader: members[0]}, Services: []api.CatalogService{{Name: "shop"}}, Sessions: 5000 * len(members), IsCounted: true}
	for _, name := range members {
		s.Members = append(s.Members, api.Member{Name: name, Status: "alive", Sessions: 5000, Load: api.Load{RequestRate: 412.3, CPU: 0.2}})
		s.Ring.Members = append(s.Ring.Members, api.RingMember{Name: name, State: "up", Owned: 300, Sessions: 5000})
		s.Services[0].Instances = append(s.Services[0].Instances, api.CatalogInstance{ID: "shop:80", Name: "shop", Member: name, Health: "passing"})
	}
	return s
}

func (s *State) member(name string) *api.Member {
	return &s.Members[slices.IndexFunc(s.Members, func(m api.Member) bool { return m.Name == name })]
}

// clone returns a copy that can be changed.
func (s *State) clone(t *testing.T) *State {
	t.Helper()
	text, err := json.Marshal(s)
	var out State
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &out
}

func TestRecorder_listsEvents(t *testing.T) {
	t.Parallel()
	healthy := cluster("web1", "web2", "web3")
	for name, c := range map[string]struct {
		change          func(s *State)
		summary, events string
		remarks         string
	}{
		"a member fails": {
			func(s *State) { // the ring knows first
				s.Verdict = verdict.Verdict{{Check: verdict.Members, Text: "web3 stopped responding", Tolerable: true, Failed: []string{"web3"}}}
				s.Ring.Missing = []api.MissingCopies{{Member: "web3", Sessions: 1212}}
				s.Ring.Members[2].Owned, s.Ring.Members[0].Owned, s.Ring.Members[1].Owned = 0, 450, 450
				s.Ring.Members[2].State, s.Ring.Members[2].Slots, s.Ring.Members[2].ServedBy = "down", 300, map[string]int{"web1": 150, "web2": 150}
			},
			"warning: web3 stopped responding. Other machines serve its users. 1,212 sessions still lack a copy. Start it again.",
			"critical web3 stopped responding, passing web1 and web2 took over sessions of web3, warning Sessions lack their copy at web3",
			"map[web1:+ half of web3 web2:+ half of web3 web3:does not respond]",
		},
		"a member fails before there are sessions": {
			func(s *State) {
				s.Sessions, s.Ring.Members[2].Owned = 0, 0
				s.member("web3").Status = "failed"
				s.Verdict = verdict.Verdict{{Check: verdict.Members, Text: "web3 stopped responding", Tolerable: true, Failed: []string{"web3"}}}
			},
			"warning: web3 stopped responding. Other machines serve its users. There are no sessions. Start it again.",
			"critical web3 stopped responding",
			"",
		},
		"only the verdict knows of the failure": {
			func(s *State) {
				s.Verdict = verdict.Verdict{{Check: verdict.Members, Text: "web3 stopped responding", Tolerable: true, Failed: []string{"web3"}}}
			},
			"warning: web3 stopped responding. Other machines serve its users. Start it again.",
			"critical web3 stopped responding",
			"map[web3:does not respond]",
		},
		"only a refused connection shows the failure": {
			func(s *State) {
				in := &s.Services[0].Instances[2]
				in.Orphaned, in.Health, in.Reason = true, "critical", "its member web3 has failed"
			},
			"warning: web3 stopped responding. Other machines serve its users. Start it again.",
			"critical web3 stopped responding",
			"map[web3:does not respond]",
		},
		"a member waits for its requests before it stops": {
			func(s *State) { s.Verdict = verdict.Verdict{{Check: verdict.Copies, Text: "web3 is stopping"}} },
			"warning: web3 is stopping. ", "", "",
		},
		"slots return to their home": {
			func(s *State) { s.Ring.Members[0].Owned, s.Ring.Members[2].Owned = 400, 200 },
			"passing: All 15,000 sessions have all their copies. 3 machines, 1,237 requests per second.",
			"passing Sessions moved from web3 to web1",
			"",
		},
		"there is no leader": {
			func(s *State) {
				s.Ring.Leader, s.member("web2").Status = "", "failed"
				s.Verdict = verdict.Verdict{{Check: verdict.Leader, Text: "the cluster has no leader", Advice: "start web2"}}
			},
			"critical: The cluster has no leader. Start web2.",
			"critical web2 stopped responding, warning The cluster has no leader",
			"",
		},
		"an instance fails": {
			func(s *State) {
				s.Services[0].Instances[1].Health, s.Services[0].Instances[1].Reason = "critical", "connection refused"
			},
			"warning: shop on web2 is not healthy. Connection refused. Other instances serve its users. See its log on that machine.",
			"critical shop on web2 is not healthy: connection refused",
			"",
		},
		"all instances fail": {
			func(s *State) {
				for i := range s.Services[0].Instances {
					s.Services[0].Instances[i].Health = "critical"
				}
				s.Verdict = verdict.Verdict{{Check: verdict.Requests, Text: "shop has no healthy instance", Advice: "connection refused", Tolerable: true, Down: true}}
			},
			"critical: shop has no healthy instance. Connection refused.",
			"critical shop on web1 is not healthy, critical shop on web2 is not healthy, critical shop on web3 is not healthy, critical shop has no healthy instance",
			"",
		},
		"maintenance and a drain": {
			func(s *State) {
				s.Services[0].Instances[0].Maintenance, s.Services[0].Instances[0].Health = true, "critical"
				s.member("web1").Draining, s.Ring.Members[0].Draining, s.Ring.Members[0].Sessions = true, true, 1
			},
			"passing: web1 is being drained. 1 session still has to move.",
			"passing web1 is being drained, passing shop on web1 is in maintenance",
			"",
		},
		"members come and go": {
			func(s *State) { s.Members = append(s.Members[1:], api.Member{Name: "web4", Status: "alive"}) },
			"passing: All 15,000 sessions have all their copies. 3 machines, 825 requests per second.",
			"passing web4 has joined, passing web1 has left the cluster",
			"",
		},
		"a member's part is not counted": {
			func(s *State) { s.Sessions, s.IsCounted = 0, false },
			"passing: The sessions and their copies are being counted. 3 machines, 1,237 requests per second.", "", "",
		},
		"one of two instances on a machine fails": {
			func(s *State) {
				s.Services[0].Instances = append(s.Services[0].Instances, api.CatalogInstance{ID: "shop:81", Name: "shop", Member: "web1", Health: "critical"})
			},
			"warning: shop:81 on web1 is not healthy. Other instances serve its users. See its log on that machine.",
			"passing shop:81 on web1 is registered, critical shop:81 on web1 is not healthy",
			"",
		},
		"configuration": {
			func(s *State) { s.Entries = []api.ConfigEntry{{Kind: "route", Name: "shop", Version: 1}} },
			"passing: All 15,000 sessions have all their copies. 3 machines, 1,237 requests per second.",
			"passing The configuration of route shop was added",
			"",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
			var r Recorder
			r.Observe(now, *healthy)
			next := healthy.clone(t)
			c.change(next)
			r.Observe(now.Add(time.Second), *next)
			r.Observe(now.Add(2*time.Second), *next)
			o := r.Overview()
			for name, remark := range o.Summary.Members {
				if slices.Contains(o.Summary.Failed, name) != (remark == "does not respond" || remark == "drained and stopped") {
					t.Errorf("%s: %s, and %q have failed", name, remark, o.Summary.Failed)
				}
			}
			if got := fmt.Sprintf("%s: %s. %s", o.Summary.Level, o.Summary.Headline, o.Summary.Detail); got != c.summary {
				t.Errorf("summary %q, want %q", got, c.summary)
			}
			if since := o.Summary.Since; o.Summary.Level != passing && !since.Equal(now.Add(time.Second)) {
				t.Errorf("since %v", since)
			}
			if got := fmt.Sprint(o.Summary.Members); c.remarks != "" && got != c.remarks {
				t.Errorf("remarks %s, want %s", got, c.remarks)
			}
			var events []string
			for _, e := range o.Events {
				events = append(events, e.Level+" "+e.Text)
			}
			if got := strings.Join(events, ", "); got != c.events {
				t.Errorf("events %q, want %q", got, c.events)
			}
			r.Observe(now.Add(3*time.Second), *healthy)
			if o := r.Overview(); o.Summary.Headline != "All 15,000 sessions have all their copies" || !o.Summary.Since.IsZero() {
				t.Errorf("afterwards: %+v", o.Summary)
			}
		})
	}
}

func TestRecorder_eachFailureKeepsItsTimeAndAdvice(t *testing.T) {
	t.Parallel()
	var r Recorder
	began, s := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC), cluster("web1", "web2", "web3")
	s.Services[0].Instances[0].Health = "critical" // before this agent has started
	r.Observe(began, *s)
	both := s.clone(t)
	both.Verdict = verdict.Verdict{{Check: verdict.Members, Text: "web3 stopped responding", Advice: "run `rondel force-leave web3`", Failed: []string{"web3"}}}
	r.Observe(began.Add(time.Minute), *both)
	got := r.Overview().Summary
	want := []string{"web3 stopped responding: run `rondel force-leave web3`.", "shop on web1 is not healthy. See its log on that machine."}
	if !slices.Equal(got.Warnings, want) || !slices.Equal(got.WarningsSince, []time.Time{began.Add(time.Minute), began}) || got.Sessions != nil {
		t.Errorf("%+v", got)
	}
	r.Observe(began.Add(time.Hour), *s)
	if o := r.Overview(); !o.Summary.Since.Equal(began) || o.Events[0].Text != "shop on web1 is not healthy" {
		t.Errorf("%+v, %+v", o.Summary, o.Events)
	}
}

// A drained member that stops is not described as one that gets sessions again, or has failed.
func TestRecorder_aDrainedMemberStops(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r Recorder
	s := cluster("web1", "web2")
	s.member("web2").Draining, s.Ring.Members[1].Draining, s.Ring.Members[1].Owned = true, true, 0
	r.Observe(now, *s)
	s = s.clone(t)
	s.member("web2").Draining, s.member("web2").Status = false, "failed"
	r.Observe(now.Add(time.Second), *s)
	o := r.Overview()
	if len(o.Events) != 1 || o.Events[0].Text != "web2 has stopped; it had been drained" || o.Summary.Level != passing || o.Summary.Members["web2"] != "drained and stopped" {
		t.Errorf("%+v", o)
	}
}

// An event that goes on stays one event, and readers get it again.
func TestRecorder_eventsGoOn(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r Recorder
	s := cluster("web1", "web2")
	r.Observe(now, *s)
	seen := uint64(0)
	for i := range 3 {
		s = s.clone(t)
		s.Ring.Members[0].Owned--
		s.Ring.Members[1].Owned++
		r.Observe(now.Add(time.Duration(i)*time.Second), *s)
		var o api.Overview
		if o, seen = r.Latest(seen); len(o.Events) != 1 || o.Events[0].ID != 1 {
			t.Errorf("events %+v", o.Events)
		}
	}
	if o, _ := r.Latest(seen); len(o.Events) != 0 {
		t.Errorf("events that were seen: %+v", o.Events)
	}
}

// Memory is bounded, and a member that is gone keeps its lines.
func TestRecorder_history(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r Recorder
	both, one := cluster("web1", "web2"), cluster("web1")
	for i := range 3 * points {
		s := both
		if i >= 2*points {
			s = one
		}
		s = s.clone(t)
		s.Services[0].Instances[0].Maintenance = i%2 == 0
		r.Observe(now.Add(time.Duration(i)*step), *s)
		if i == 2*points+9 {
			h := r.Overview().History.Members["web2"].Requests
			text, err := json.Marshal(h[points-12:])
			if err != nil || string(text) != "[412.3,412.3,null,null,null,null,null,null,null,null,null,null]" {
				t.Errorf("%s, %v", text, err)
			}
			var back api.Points
			if err := json.Unmarshal(text, &back); err != nil || len(back) != 12 || back[0] != 412.3 || back[11] == back[11] {
				t.Errorf("%v, %v", back, err)
			}
		}
	}
	o := r.Overview()
	if _, ok := o.History.Members["web2"]; ok || len(o.History.Members["web1"].CPU) != points || len(o.Events) != maxEvents {
		t.Errorf("%d members, %d points, %d events", len(o.History.Members), len(o.History.Members["web1"].CPU), len(o.Events))
	}
	if o, _ := r.Latest(0); len(o.History.Members["web1"].CPU) != 1 {
		t.Error("more than the last figures")
	}
}

func TestErrorEvents_pagesReturnOnlyAtAnAgentThatServes(t *testing.T) {
	t.Parallel()
	failing := &State{Verdict: verdict.Verdict{{Check: verdict.Requests, Text: "the site is down"}}}
	if got := errorEvents(failing, &State{}); len(got) != 1 || got[0].text != "Users get their pages again" {
		t.Errorf("it serves: %+v", got)
	}
	if got := errorEvents(failing, &State{Verdict: verdict.Verdict{{Check: verdict.Serving, Text: "it waits"}}}); len(got) != 0 {
		t.Errorf("it waits: %+v", got)
	}
}

func TestRecorder_restartedMemberHasNotFailed(t *testing.T) {
	t.Parallel()
	var r Recorder
	r.Observe(time.Now(), State{
		Members: []api.Member{{Name: "fig", Status: "alive"}},
		Ring:    api.RingInfo{Members: []api.RingMember{{Name: "fig", State: "down"}}},
		Verdict: verdict.Verdict{{Check: verdict.Copies, Text: "fig is alive, and not up in the ring yet", Starting: "fig"}},
	})
	if s := r.Overview().Summary; len(s.Failed) > 0 || s.Members["fig"] != "joining" {
		t.Errorf("%+v", s)
	}
}
