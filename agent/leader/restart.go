package leader

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// mayBringSessions reports whether a new run of a member, nil for a new member, may have found
// sessions on its disk.
func mayBringSessions(c *Core, m *ring.Member) bool {
	return c.table.Settings.Disk || m != nil && c.table.Speaks(member.Protocol3)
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

// isAboutToReturn reports whether a member has restarted while there was no leader, and has had no time
// to say what it holds. It may have served alone (S7), so its slots must not open without it.
func isAboutToReturn(c *Core, now time.Duration, m *ring.Member) bool {
	s, ok := c.gossip.byID(m.ID)
	return ok && s.Status == member.Alive && s.Boot != m.Boot && s.Addr == m.Addr && mayBringSessions(c, m) && now-c.elected < 2*ring.LeaseTime
}

// awaitsReturn reports whether some member is about to return. It may have created sessions in any slot, so
// the members that return with it are added in the same table, and owners ask it before they serve.
func awaitsReturn(c *Core, now time.Duration) bool {
	return slices.ContainsFunc(c.table.Members, func(m ring.Member) bool {
		s, _ := c.gossip.byID(m.ID)
		return isAboutToReturn(c, now, &m) && c.stores[m.ID].boot != s.Boot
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
