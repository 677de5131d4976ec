package leader

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// mayBringSessions reports whether a new run of a member, nil for a new member, may have found
// sessions on its disk.
func mayBringSessions(c *Core, m *ring.Member) bool {
	return c.table.Settings.Disk || m != nil
}

// expectSaved is called when a member returns from an orderly stop. The members that have been silent
// in this term may have stopped after it, when no leader could record that they save their sessions.
// The next Renew of a member that still runs corrects the guess.
func expectSaved(c *Core, d *ring.Draft) {
	for _, m := range d.Table().Members {
		if m.State != ring.Down && m.Store == (ring.Store{}) && c.stores[m.ID].boot != m.Boot {
			d.SetStore(m.Num, ring.Store(m.Boot))
		}
	}
}

// newRun returns the run of a member that has restarted while there was no leader, for as long as it may have had
// no time to say what it holds. It may have served alone (S7), so its slots must not open without it.
func newRun(c *Core, now time.Duration, m *ring.Member) (GossipMember, bool) {
	s, ok := c.gossip.byID(m.ID)
	return s, ok && s.Status == member.Alive && s.Boot != m.Boot && mayBringSessions(c, m) && now-c.elected < 2*ring.LeaseTime
}

// isAboutToReturn reports whether a new run will take a member's place without its being marked down.
func isAboutToReturn(c *Core, now time.Duration, m *ring.Member) bool {
	s, ok := newRun(c, now, m)
	return ok && s.Addr == m.Addr
}

// awaitsReturn reports whether some member is about to return. It may have created sessions in any slot, so
// the members that return with it are added in the same table, and owners ask it before they serve. At another
// address it can be added only when its former run is down.
func awaitsReturn(c *Core, now time.Duration) bool {
	return slices.ContainsFunc(c.table.Members, func(m ring.Member) bool {
		s, ok := newRun(c, now, &m)
		said := c.stores[m.ID]
		return ok && (said.boot != s.Boot || said.hinted && s.Addr != m.Addr && m.State != ring.Down && m.ID != c.self)
	})
}

// stallTimeout returns how long a stalled slot waits before it restarts empty.
func stallTimeout(c *Core, h ring.Slot) time.Duration {
	s := &c.table.Settings
	if c.table.MayBeSaved(h) {
		return max(s.StallTimeout, s.ReapAfter)
	}
	return s.StallTimeout
}
