package overview

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/api"
)

const (
	step      = 5 * time.Second
	points    = 180 // 15 minutes
	maxEvents = 200
	// mergeWithin is the time in which a similar change updates an event instead of adding one.
	mergeWithin = time.Minute
)

// State is the state of the cluster as the API shows it.
type State struct {
	Members  []api.Member
	Ring     api.RingInfo
	Services []api.CatalogService
	Entries  []api.ConfigEntry
	Warnings []string
	Verdict  verdict.Verdict
	// CatchesUp means that the table is from before this agent's start.
	CatchesUp bool
	// Sessions is their number, if IsCounted.
	Sessions  int
	IsCounted bool

	health map[string]string // see knownHealth
}

// recorded is an event, and the number of the change that made it what it is.
type recorded struct {
	api.TimelineEvent
	change uint64
}

// Recorder keeps what has happened. The zero value is ready to use.
type Recorder struct {
	mu      sync.Mutex
	last    *State
	summary api.Summary
	events  []recorded
	changes uint64 // events that were added or continued
	end     time.Time
	history map[string]api.MemberHistory
	began   beginnings
}

// Observe takes in the state of now. It is called at least once in each step.
func (r *Recorder) Observe(now time.Time, s State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now = now.UTC().Truncate(time.Millisecond)
	s.Members = withFailures(s)
	last := r.last
	if last == nil { // only unhealthy instances are news
		first := s
		last = &first
	}
	s.health = knownHealth(last, &s)
	for _, e := range eventsBetween(last, &s) {
		r.add(now, e)
	}
	r.began = r.began.update(&s, now)
	r.summary = summarize(&s, r.began)
	if now.Sub(r.end) >= step-step/10 {
		r.sample(now, &s)
	}
	r.last = &s
}

// isStarting reports whether the verdict knows of a new run of a member. The table and its instances may still show
// the failure of the run before.
func (s *State) isStarting(name string) bool {
	return slices.ContainsFunc(s.Verdict, func(f verdict.Finding) bool { return f.Starting == name })
}

func (s *State) isSick(name string) bool {
	return slices.ContainsFunc(s.Verdict, func(f verdict.Finding) bool { return f.Sick == name })
}

// withFailures returns the members with one status for all that the overview says. A member is "failed" as soon as
// any part knows that, since gossip is the last to find out. It is "stopped" if it had been drained before.
func withFailures(s State) []api.Member {
	failed, drained := map[string]bool{}, map[string]bool{}
	for _, r := range s.Ring.Members {
		failed[r.Name], drained[r.Name] = r.State == "down", r.Draining && r.Owned == 0
	}
	for _, f := range s.Verdict {
		for _, name := range f.Failed {
			failed[name] = true
		}
	}
	for _, svc := range s.Services {
		for _, in := range svc.Instances {
			failed[in.Member] = failed[in.Member] || in.Orphaned
		}
	}
	out := slices.Clone(s.Members)
	for i := range out {
		m := &out[i]
		if m.Status == "alive" && failed[m.Name] && !s.isStarting(m.Name) {
			m.Status = "failed"
		}
		if m.Status == "failed" && drained[m.Name] {
			m.Status = "stopped"
		}
	}
	return out
}

// add appends an event, or continues the one that it replaces.
func (r *Recorder) add(now time.Time, e event) {
	r.changes++
	next := recorded{api.TimelineEvent{ID: r.changes, Time: now, Kind: e.kind, Level: e.level, Text: e.text}, r.changes}
	for i, old := range slices.Backward(r.events) {
		if now.Sub(old.Time) > mergeWithin || e.replaces == "" {
			break
		}
		if old.Kind == e.kind && old.Text == e.replaces {
			next.ID, next.Time = old.ID, old.Time
			r.events[i] = next
			return
		}
	}
	if len(r.events) == maxEvents {
		r.events = slices.Delete(r.events, 0, 1)
	}
	r.events = append(r.events, next)
}

// sample appends a value for each member. Members that are gone are kept as long as a value
// of theirs is.
func (r *Recorder) sample(now time.Time, s *State) {
	if r.history == nil || now.Sub(r.end) > 2*step { // the machine was suspended
		r.history = map[string]api.MemberHistory{}
	}
	r.end = now
	nan := float32(math.NaN())
	none := [5]float32{nan, nan, nan, nan, nan}
	present := map[string][5]float32{}
	for _, m := range s.Members {
		if m.Status == "alive" {
			present[m.Name] = [5]float32{
				float32(m.Load.RequestRate), float32(m.Load.ErrorRate), float32(m.Load.ResponseTime), float32(m.Load.CPU), float32(m.Sessions),
			}
		}
	}
	length := 0
	for _, h := range r.history {
		length = len(h.CPU)
	}
	for name := range present {
		if _, ok := r.history[name]; !ok {
			h := api.MemberHistory{}
			for range length {
				push(&h, none)
			}
			r.history[name] = h
		}
	}
	for name, h := range r.history {
		v, ok := present[name]
		if !ok {
			v = none
		}
		push(&h, v)
		if r.history[name] = h; !slices.ContainsFunc(h.CPU, func(v float32) bool { return v == v }) {
			delete(r.history, name)
		}
	}
}

func push(h *api.MemberHistory, v [5]float32) {
	for i, list := range []*api.Points{&h.Requests, &h.Errors, &h.Time, &h.CPU, &h.Sessions} {
		if len(*list) == points {
			*list = append((*list)[:0], (*list)[1:]...)
		}
		*list = append(*list, v[i])
	}
}

// Overview returns all that is known.
func (r *Recorder) Overview() api.Overview {
	r.mu.Lock()
	defer r.mu.Unlock()
	out, _ := r.since(0, points)
	return out
}

// Latest returns the summary, the events since an earlier call, which is given by the number
// that it returned, and the last figures.
func (r *Recorder) Latest(after uint64) (api.Overview, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.since(after, 1)
}

func (r *Recorder) since(after uint64, last int) (api.Overview, uint64) {
	out := api.Overview{Summary: r.summary, Events: []api.TimelineEvent{}}
	for _, e := range r.events {
		if e.change > after {
			out.Events = append(out.Events, e.TimelineEvent)
		}
	}
	out.History = api.History{End: r.end, Step: api.Duration(step), Members: make(map[string]api.MemberHistory, len(r.history))}
	tail := func(p api.Points) api.Points { return slices.Clone(p[max(0, len(p)-last):]) }
	for name, h := range r.history {
		out.History.Members[name] = api.MemberHistory{Requests: tail(h.Requests), Errors: tail(h.Errors), Time: tail(h.Time), CPU: tail(h.CPU), Sessions: tail(h.Sessions)}
	}
	return out, r.changes
}
