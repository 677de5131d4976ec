package check

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/api"
)

// ErrUnknownCheck means that a heart-beat is not for an existing TTL check.
var ErrUnknownCheck = fault.New(fault.ErrNotFound, errors.New("no such check with a TTL"))

// State is the state of one check.
type State struct {
	Instance string
	Index    int // among the checks of the instance
	Status   Status
	Reason   string // a short explanation
	Since    time.Time
}

// Runner runs the checks of this agent's instances. Its methods may be called from any
// goroutine.
type Runner struct {
	onChange func(State)
	wake     chan struct{}
	dirty    chan struct{}

	mu     sync.Mutex
	checks map[key]*run
	queue  []key // changed states to report, in order
}

// NotChecked is the reason of a check that has no result yet.
const NotChecked = "not checked yet"

type key struct {
	instance string
	index    int
}

// run is one check. Its fields are guarded by the runner's mu.
type run struct {
	probe    probe
	at       Target
	state    State
	good     int
	bad      int
	due      time.Time // of the next probe, or the end of the TTL
	busy     bool
	cancel   context.CancelFunc
	queued   bool
	reported Status // by onChange; empty: nothing yet
}

// NewRunner returns a runner. Run calls onChange, from one goroutine and without locks,
// for the first result of a check and each change.
func NewRunner(onChange func(State)) *Runner {
	return &Runner{
		onChange: onChange, checks: map[key]*run{},
		wake: make(chan struct{}, 1), dirty: make(chan struct{}, 1),
	}
}

// Set replaces the checks of an instance, which must come from Normalize. A check that
// has not changed keeps its state. A new one is critical until its first success, which
// States returns, but onChange does not report; one that replaces others of the same target
// passes until its first result if they all did. An empty check only takes up its index.
func (r *Runner) Set(instance string, at Target, checks []api.ServiceCheck) {
	r.set(instance, at, checks, false)
}

// SetProven is Set for a target that has just passed the checks: they pass until their first result.
func (r *Runner) SetProven(instance string, at Target, checks []api.ServiceCheck) {
	r.set(instance, at, checks, true)
}

func (r *Runner) set(instance string, at Target, checks []api.ServiceCheck, proven bool) {
	now := time.Now()
	probes := make([]probe, len(checks))
	for i, c := range checks {
		probes[i] = newProbe(c, at)
	}
	r.mu.Lock()
	earlier, status := 0, Passing
	for k, c := range r.checks {
		if k.instance != instance {
			continue
		}
		if earlier++; c.at != at || c.state.Status == Critical {
			status = Critical
		}
		if k.index >= len(probes) || c.probe != probes[k.index] {
			r.removeLocked(k, c)
		}
	}
	if earlier == 0 {
		status = Critical
	}
	if proven {
		status = Passing
	}
	for i, p := range probes {
		k := key{instance, i}
		if p.ServiceCheck == (api.ServiceCheck{}) {
			continue
		}
		if c := r.checks[k]; c != nil {
			c.at = at
			continue
		}
		c := &run{probe: p, at: at}
		c.state = State{Instance: instance, Index: i, Status: status, Reason: NotChecked, Since: now}
		if p.TTL > 0 {
			c.state.Reason = "no heart-beat yet"
			c.due = now.Add(p.TTL.Std())
		} else {
			// Spread the first probes of many instances, but start soon: an instance gets
			// no traffic before its first success.
			c.due = now.Add(rand.N(min(p.Interval.Std()/4, 200*time.Millisecond) + 1))
		}
		r.checks[k] = c
	}
	r.mu.Unlock()
	watch.Notify(r.wake)
}

// Remove removes the checks of an instance.
func (r *Runner) Remove(instance string) { r.Set(instance, Target{}, nil) }

// Forget removes the probes of an instance, so that Set starts them again. TTL checks
// keep their state.
func (r *Runner) Forget(instance string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, c := range r.checks {
		if k.instance == instance && c.probe.TTL == 0 {
			r.removeLocked(k, c)
		}
	}
}

func (r *Runner) removeLocked(k key, c *run) {
	if c.cancel != nil {
		c.cancel()
	}
	delete(r.checks, k)
}

// Beat records a heart-beat for one TTL check of an instance: the check with this number,
// counted from 1, or with 0 the first.
func (r *Runner) Beat(instance string, number int, status Status, note string) error {
	now := time.Now()
	if note == "" {
		note = "heart-beat: " + string(status)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var at key
	var c *run
	for k, one := range r.checks {
		wanted := k.instance == instance && one.probe.TTL > 0 && (number == 0 || k.index == number-1)
		if wanted && (c == nil || k.index < at.index) {
			at, c = k, one
		}
	}
	if c == nil {
		return fmt.Errorf("%s: %w", instance, ErrUnknownCheck)
	}
	c.due = now.Add(c.probe.TTL.Std())
	r.setLocked(at, c, status, CutReason(note), now)
	watch.Notify(r.wake)
	return nil
}

// States returns the states of an instance's checks, in their order.
func (r *Runner) States(instance string) []State {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []State
	for k, c := range r.checks {
		if k.instance == instance {
			out = append(out, c.state)
		}
	}
	slices.SortFunc(out, func(a, b State) int { return a.Index - b.Index })
	return out
}

// setLocked sets the state of a check, and queues a report of the first status and each
// change.
func (r *Runner) setLocked(k key, c *run, status Status, reason string, now time.Time) {
	if c.state.Status != status {
		c.state.Since = now
	}
	c.state.Status, c.state.Reason = status, reason
	if status != c.reported && !c.queued {
		c.queued = true
		r.queue = append(r.queue, k)
		watch.Notify(r.dirty)
	}
}

// Run runs the checks until ctx ends, and then waits for running probes.
func (r *Runner) Run(ctx context.Context) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	probes.Add(1)
	go func() {
		defer probes.Done()
		r.report(ctx)
	}()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		wait := r.round(ctx, &probes)
		timer.Reset(wait)
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		case <-r.wake:
		}
	}
}

// round starts the probes that are due, and returns the time until the next one.
func (r *Runner) round(ctx context.Context, probes *sync.WaitGroup) time.Duration {
	now := time.Now()
	wait := time.Minute
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, c := range r.checks {
		if c.busy {
			continue
		}
		if c.due.After(now) {
			wait = min(wait, c.due.Sub(now))
			continue
		}
		if c.probe.TTL > 0 {
			if c.state.Status != Critical || c.reported == "" {
				r.setLocked(k, c, Critical, fmt.Sprintf("no heart-beat for %s", c.probe.TTL), now)
			}
			c.due = now.Add(time.Hour)
			continue
		}
		c.busy = true
		pctx, cancel := context.WithCancel(ctx)
		c.cancel = cancel
		probes.Add(1)
		go func() {
			defer probes.Done()
			defer cancel()
			r.probe(pctx, k, c)
		}()
	}
	return wait
}

// probe runs one check once and records its result.
func (r *Runner) probe(ctx context.Context, k key, c *run) {
	why, err := c.probe.run(ctx)
	now := time.Now()
	r.mu.Lock()
	c.busy = false
	c.due = now.Add(c.probe.Interval.Std())
	// The check may have been removed or replaced in the meantime.
	if r.checks[k] == c && ctx.Err() == nil {
		r.recordLocked(k, c, why, err, now)
	}
	r.mu.Unlock()
	watch.Notify(r.wake)
}

// recordLocked counts the result of a probe. The state changes after Rise successes or Fall
// failures in a row; a warning is a success.
func (r *Runner) recordLocked(k key, c *run, why string, err error, now time.Time) {
	status := Passing
	if err != nil {
		status, why = Critical, CutReason(err.Error())
	}
	if errors.Is(err, errWarning) {
		status = Warning
	}
	if status == Critical {
		c.good, c.bad = 0, c.bad+1
	} else {
		c.good, c.bad = c.good+1, 0
	}
	if c.good >= c.probe.Rise || c.bad >= c.probe.Fall || (status == Critical) == (c.state.Status == Critical) {
		r.setLocked(k, c, status, why, now)
	}
}

// report calls onChange for changed states.
func (r *Runner) report(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.dirty:
		}
		for {
			s, ok := r.next()
			if !ok {
				break
			}
			if r.onChange != nil {
				r.onChange(s)
			}
		}
	}
}

// next returns the oldest changed state, if the check still exists.
func (r *Runner) next() (State, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 {
		k := r.queue[0]
		r.queue = r.queue[1:]
		c := r.checks[k]
		if c == nil || !c.queued {
			continue
		}
		c.queued = false
		if now := c.state.Status; now != c.reported { // it may have changed back
			c.reported = now
			return c.state, true
		}
	}
	return State{}, false
}
