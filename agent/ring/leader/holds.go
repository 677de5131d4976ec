package leader

import (
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// sickness is what the leader has concluded about a run (rules L2b and L2c).
type sickness struct {
	sickAt  time.Duration // since when it is up, and explains two bad links
	why     string
	isSpare bool // it is sick or down, and the cluster can do without it

	hold      time.Duration // the length of its latest hold; 0: it could return at once
	heldUntil time.Duration
	backAt    time.Duration // when it last came back

	testing   bool
	testSent  time.Duration
	testFault string // why it has failed its last test
}

func noSickness() sickness {
	return sickness{sickAt: never, heldUntil: never, backAt: never, testSent: never}
}

// isHeld reports whether a member that is down may not return yet.
func (c *Core) isHeld(now time.Duration, r *run) bool {
	return now < r.heldUntil && r.isSpare && c.trouble.allowsHolds
}

// hasHold reports whether a member is down with a hold, which binds it only while isHeld says so.
func (r *run) hasHold() bool { return r.downAt != never && r.heldUntil != never }

// isRelapse reports whether a member has come back lately. In its first second, it may still go down for the silence
// before, unless it has passed the tests of a hold.
func (s *sickness) isRelapse(now time.Duration, p *Params) bool {
	return (now-s.backAt > p.Heard || s.hold > 0) && now-s.backAt < p.Relapse+s.hold
}

// earnsHold reports whether a member has done more than to fall silent once: it has failed again soon after it came
// back, or a link was already bad at the time when it was last known to run.
func (c *Core) earnsHold(now time.Duration, r *run, ran time.Duration) bool {
	earns := r.isRelapse(now, &c.p)
	c.eachComplaint(r, func(x *complaint) { earns = earns || x.isBad(now) && x.badSince < ran })
	return earns
}

// beginHold gives a member that goes down the hold that it has earned. Each relapse doubles it. Members of the
// previous release cannot be tested, so their holds do not grow.
func (c *Core) beginHold(now time.Duration, r *run) {
	switch {
	case !c.earnsHold(now, r, max(r.heard, r.reached)):
		r.hold, r.heldUntil = 0, never
		return
	case r.isRelapse(now, &c.p) && c.table.Speaks(member.Protocol7):
		r.hold = min(max(2*r.hold, c.p.Hold), c.p.MaxHold)
	default:
		r.hold = c.p.Hold
	}
	if r.heldUntil = now + r.hold; r.sickAt == never && r.isRelapse(now, &c.p) {
		r.why = "it has stopped responding again soon after its return"
	}
}

// endHold is called when a member is no longer down.
func (s *sickness) endHold(now time.Duration) {
	s.backAt, s.heldUntil, s.why, s.testFault = now, never, "", ""
}

// inheritHolds continues the holds of an earlier leader, until their members have passed this one's tests.
func (c *Core) inheritHolds(now time.Duration, verdicts []Sick) {
	for _, s := range verdicts {
		if m := c.table.ByID(s.ID); m != nil && m.Boot == s.Boot && m.State == ring.Down && s.Hold > 0 {
			r := c.run(m.Num)
			r.hold, r.heldUntil = min(s.Hold, c.p.MaxHold), now+c.p.Hold
			r.why, _, _ = strings.Cut(s.Why, "; ")
		}
	}
}

// excuseSilence is called when a member asks for a lease after a silence. Work that has waited meanwhile shows only
// that it was paused or cut off. If that has made a link bad, the next time is a relapse.
func (c *Core) excuseSilence(now time.Duration, r *run) {
	if r.hasHold() || c.earnsHold(now, r, r.asked) {
		return
	}
	c.eachComplaint(r, func(x *complaint) {
		if x.isBad(now) {
			r.backAt = now
		}
		x.waited, x.badUntil = 0, never
	})
	r.sickAt, r.hold = never, 0
}

// testGap is the time between two tests of a member.
const testGap = time.Second

// testSick tests the members that are named. One that is held returns when it has failed no test for Params.Hold.
// For the others, the result only tells operators what is wrong.
func (c *Core) testSick(now time.Duration) {
	for i := range c.table.Members {
		m := &c.table.Members[i]
		switch r := c.run(m.Num); {
		case !c.isNamed(now, m, r): // if it is held, it seems dead
			r.prolongHold(now, &c.p)
		case c.table.Speaks(member.Protocol7) && !r.testing && now-r.testSent >= testGap:
			r.testing, r.testSent = true, now
			c.do(Test{Who: c.peer(m.Num), Disk: c.table.Settings.Disk && !m.Witness, Limit: c.p.TestLimit})
		}
	}
}

func (c *Core) onTested(now time.Duration, ev Tested) {
	r := c.current(ev.Who)
	if r == nil {
		return
	}
	if r.testing = false; ev.Fault != "" {
		r.testFault = ev.Fault
		r.prolongHold(now, &c.p)
	}
}

// prolongHold has a member that is held begin its tests anew.
func (r *run) prolongHold(now time.Duration, p *Params) {
	if r.hasHold() {
		r.heldUntil = max(r.heldUntil, now+p.Hold)
	}
}
