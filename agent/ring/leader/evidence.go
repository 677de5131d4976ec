package leader

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// evidence is what indicates a member's death (rule L2). Each piece counts for
// Params.Evidence; a probe that reaches the member clears it.
type evidence struct {
	watched        time.Duration // a member reported that it leaves requests unanswered
	probing        bool
	probeSent      time.Duration
	failed         time.Duration // the last probe of this agent failed
	refused        time.Duration // this agent's connection was refused
	ended          bool          // and not by a firewall
	viaPending     bool          // another member is probing it
	viaSent        time.Duration
	via            member.Number
	viaCount       int           // indirect probes so far
	unanswered     int           // consecutive indirect probes without an answer
	unreachableVia time.Duration // another member cannot reach it either
	reachedVia     time.Duration // another member reaches it
	refusedVia     time.Duration // another member's connection was refused
}

func noEvidence() evidence {
	return evidence{
		probeSent: never, failed: never, refused: never, viaSent: never,
		unreachableVia: never, reachedVia: never, refusedVia: never, watched: never,
	}
}

// clear removes all evidence but keeps the interval between probes.
func (e *evidence) clear() {
	probing, sent := e.probing, e.probeSent
	*e = noEvidence()
	e.probing, e.probeSent = probing, sent
}

// isReachable reports whether this agent hears from a member, and gossip does not
// consider it dead.
func (c *Core) isReachable(now time.Duration, r *run) bool {
	m := c.table.Member(r.incarnation.Num)
	return m.State != ring.Down && now-r.heard <= c.p.Heard && !c.gossip.isDead(m)
}

// others returns the members that can probe r for this agent, in ring order.
func (c *Core) others(now time.Duration, r *run) (out []*run) {
	for _, num := range c.table.Order {
		if c.isSelf(num) || num == r.incarnation.Num {
			continue
		}
		if o := c.run(num); o != nil && c.isReachable(now, o) {
			out = append(out, o)
		}
	}
	return out
}

func (c *Core) isSelf(num member.Number) bool {
	m := c.table.Member(num)
	return m != nil && m.ID == c.self
}

// isDead reports whether a member is dead by rule L2: gossip, this agent and another
// member agree, or connections to it are refused. Gossip is the last to notice a death:
// gossip.Profile says how long it takes.
func (c *Core) isDead(now time.Duration, r *run) bool {
	if c.isSelf(r.incarnation.Num) {
		return false
	}
	if c.isRefused(now, r) || r.isFrozen(now, &c.p) {
		return true
	}
	failed := c.p.isRecent(now, r.failed) || c.p.isRecent(now, r.refused)
	if !failed || !c.gossip.isDead(c.table.Member(r.incarnation.Num)) {
		return false
	}
	return c.p.isRecent(now, r.unreachableVia) || c.p.isRecent(now, r.refusedVia) || c.isAlone(now, r) && !c.heardOthersLately(now, r)
}

// isRefused reports whether connections to a member's address are refused (rule L2a):
// its process has ended, or a firewall rejects them.
func (c *Core) isRefused(now time.Duration, r *run) bool {
	return c.p.isRecent(now, r.refused) && (c.p.isRecent(now, r.refusedVia) || c.isAlone(now, r))
}

// isAlone reports whether no other member could probe r. A new leader that has not heard
// from any member yet is not alone.
func (c *Core) isAlone(now time.Duration, r *run) bool {
	return len(c.others(now, r)) == 0 && now-c.elected > 2*c.p.Heard
}

// heardOthersLately reports whether a member that could probe r was heard a few seconds ago. If all fall silent
// together, this agent's own link is the likely cause.
func (c *Core) heardOthersLately(now time.Duration, r *run) bool {
	return slices.ContainsFunc(c.table.Members, func(m ring.Member) bool {
		return m.ID != c.self && m.Num != r.incarnation.Num && m.State != ring.Down && now-c.run(m.Num).heard < c.p.DownGap
	})
}

// probeSuspects probes the members that may be dead, directly and through another member.
func (c *Core) probeSuspects(now time.Duration) {
	for i := range c.table.Members {
		m := &c.table.Members[i]
		r := c.run(m.Num)
		if m.State == ring.Down || c.isSelf(m.Num) || !c.isSuspect(now, m) {
			continue
		}
		if r.beginProbe(now, &c.p) {
			c.do(Probe{c.peer(m.Num)})
		}
		c.probeVia(now, r)
	}
}

// beginProbe reports whether a probe is due, and records it as sent. Probes run one at a time and
// Params.ProbeGap apart, unless a plan waits for a member that responded to the last one.
func (r *run) beginProbe(now time.Duration, p *Params) bool {
	gap := p.ProbeGap
	switch {
	case r.probing:
		gap = p.Evidence // after that its result is lost
	case r.proof.needed && r.failed == never:
		gap = 0
	}
	if now-r.probeSent < gap {
		return false
	}
	if !r.probing {
		r.proof.asked = now
	}
	r.probing, r.probeSent = true, now
	return true
}

// isSuspect reports whether a member may have failed.
func (c *Core) isSuspect(now time.Duration, m *ring.Member) bool {
	r := c.run(m.Num)
	return c.gossip.isDead(m) || r.isWatched(now, &c.p) || c.p.isRecent(now, r.refused) || c.p.isRecent(now, r.refusedVia)
}

// probeVia has another member probe r, when gossip considers it dead or this agent cannot
// reach it, and the last such result is old.
func (c *Core) probeVia(now time.Duration, r *run) {
	watched := r.isWatched(now, &c.p)
	if !watched && !c.gossip.isDead(c.table.Member(r.incarnation.Num)) && !c.p.isRecent(now, r.failed) && !c.p.isRecent(now, r.refused) {
		return
	}
	gap := c.p.IndirectWait
	if r.proof.needed || watched { // writes may be waiting for the plan
		gap = 0
	}
	if c.p.isRecent(now, r.unreachableVia) || c.p.isRecent(now, r.refusedVia) || now-r.reachedVia < gap {
		return
	}
	if r.viaPending && now-r.viaSent < c.p.IndirectWait {
		return
	}
	others := c.others(now, r)
	if len(others) == 0 {
		return
	}
	if r.unanswered >= len(others) && now-r.viaSent < tickEvery {
		return // all were asked, and a call to a member that has just failed returns at once
	}
	via := others[r.viaCount%len(others)].incarnation.Num
	r.viaCount++
	if !r.viaPending {
		r.proof.askedVia = now
	}
	r.viaPending, r.viaSent, r.via = true, now, via
	c.do(ProbeVia{Via: c.peer(via), Who: c.peer(r.incarnation.Num)})
}

func (c *Core) onRefused(now time.Duration, ev Refused) {
	if r := c.current(ev.Who); r != nil {
		r.refused, r.ended = now, ev.Ended
		c.urgent = true
	}
}

func (c *Core) onProbed(now time.Duration, ev Probed) {
	r := c.current(ev.Who)
	if r == nil {
		if _, ok := c.answered[ev.Who.Boot]; ok && ev.Result == Reached {
			c.answered[ev.Who.Boot], c.urgent = true, true
		}
		return
	}
	r.probing, r.proof.alive = false, never
	switch ev.Result {
	case Reached:
		r.clear()
		r.proof.alive = r.proof.asked
	case ConnRefused:
		r.refused, r.failed = now, now
	default:
		r.failed = now
	}
	c.urgent = true
}

func (c *Core) onProbedVia(now time.Duration, ev ProbedVia) {
	r := c.current(ev.Who)
	if r == nil || ev.Via != r.via {
		return
	}
	r.viaPending = false
	if r.unanswered++; ev.Result != NoAnswer {
		r.unanswered = 0
	}
	switch ev.Result {
	case Reached:
		r.reachedVia, r.unreachableVia, r.refusedVia = now, never, never
		r.proof.alive = r.proof.askedVia
	case Unreachable:
		r.unreachableVia = now
	case ConnRefused:
		r.unreachableVia, r.refusedVia = now, now
	case NoAnswer: // the next member is asked at once
	}
	c.urgent = true
}

// mayMarkDown reports whether the rate limit allows marking one more member down: if many
// seem to die at once, the fault is more likely on the leader's side. Two are allowed in a
// small cluster too, since two machines may share a switch.
func (c *Core) mayMarkDown(now time.Duration) bool {
	kept := c.downs[:0]
	for _, at := range c.downs {
		if now-at < c.p.DownGap {
			kept = append(kept, at)
		}
	}
	c.downs = kept
	return len(kept) < max(2, len(c.table.Members)/10)
}

// failure is a member to be marked down.
type failure struct {
	num     member.Number
	reason  string
	limited bool // counts against the rate limit
}

// failures returns the members to be marked down now.
func (c *Core) failures(now time.Duration) (out []failure) {
	for i := range c.table.Members {
		m := &c.table.Members[i]
		r := c.run(m.Num)
		if m.State == ring.Down || !c.holdsNoLease(now, r) {
			continue
		}
		switch {
		case c.isRefused(now, r) && !c.isSelf(m.Num):
			out = append(out, failure{m.Num, "connections refused", false})
		case c.trouble.isLeaderSick:
		case c.isDead(now, r):
			// The limit gives a short fault time to end. After a longer one it would only keep writes waiting.
			silence := now - max(r.heard, r.added, c.resumed)
			out = append(out, failure{m.Num, "unreachable", silence < c.p.DownGap})
		case c.isCondemned(r) && now-r.sickAt >= confirmation:
			out = append(out, failure{m.Num, r.why, true})
		}
	}
	return out
}
