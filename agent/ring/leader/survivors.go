package leader

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// proof shows that a member is alive. A copy leaves an in-sync set only after a member that
// stays has given one (the survivor rule, L13); otherwise the leader could give up the last
// copy in favour of a member that has already lost its own.
//
// Only the response to a probe counts. The member's own messages prove nothing, because the
// network can deliver them long after their sender has died.
type proof struct {
	needed   bool          // The last plan kept a copy for lack of this proof.
	asked    time.Duration // The oldest probe that the next response may belong to was sent then.
	askedVia time.Duration // It is like asked, for probes through another member.
	alive    time.Duration // The member was alive at this time or later. It counts for one plan.
}

// outlived reports whether one member is proven to be alive, so that the copies of another may
// be given up. If a proof is missing, it asks for a probe, whose result starts another plan.
func (c *Core) outlived(now time.Duration, d *ring.Draft, stays, leaves member.Number) bool {
	survivor, other := c.current(d.Table().Member(stays).Incarnation()), c.run(leaves)
	if survivor == nil || other == nil {
		return false
	}
	if c.isSelf(stays) {
		self, _ := c.gossip.byID(c.self)
		return self.Boot == survivor.incarnation.Boot
	}
	if m := d.Table().Member(leaves); m != nil && m.State == ring.Down && other.downAt == never {
		return false // this plan marks it down, and only a later probe counts
	}
	// The limit on the age matters when the leader was paused while the response arrived.
	if survivor.proof.alive >= max(other.downAt, now-c.p.Heard) {
		return true
	}
	survivor.proof.needed = true
	return false
}

// renewProofs discards the proofs that a plan could use, and asks for those that it lacked.
func (c *Core) renewProofs(now time.Duration) {
	for i := range c.table.Members {
		r := c.run(c.table.Members[i].Num)
		r.proof.alive = never
		if r.proof.needed {
			if r.beginProbe(now, &c.p) {
				c.do(Probe{c.peer(r.incarnation.Num)})
			}
			c.probeVia(now, r) // the link to the leader may be the one that has failed
			c.dirty = true     // a probe that is not due yet is sent after a later plan
		}
		r.proof.needed = false
	}
}
