package replicate

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// Adopt takes a table from this agent's Raft server. It also replaces a different table
// of the same epoch, and one with an epoch that is too high to be true: these came from a
// faulty member.
func (n *Node) Adopt(t replica.Time, tab *ring.Table, out *replica.Out) {
	n.begin(t, out)
	if tab.Epoch > n.Table().Epoch || tab.Epoch == n.Table().Epoch && !tab.Same(n.Table()) || n.Table().Epoch > tab.Epoch+ring.MaxJump {
		n.adopt(tab)
	}
	n.end()
}

// merge brings the table up to date. A gap is closed by the next Renew, which names the
// epoch of the present table.
func (n *Node) merge(d *ring.Delta) {
	if d == nil {
		return
	}
	if t, err := n.Table().Merge(d); err == nil && t != n.Table() {
		n.adopt(t)
	}
}

func (n *Node) adopt(tab *ring.Table) {
	old, was := n.Table(), n.Self()
	// A newer table comes from a leader, or from a member that has had one in reach for longer.
	if n.driver.Standing().OnContact(n.Now().Mono, n.Now().Mono) {
		n.onContact()
		was = n.Self()
	}
	m := n.driver.Adopt(tab)
	if old.Epoch == 0 {
		n.Restart.OnFirstTable()
	}
	n.followAwait()
	if m != nil {
		n.retirement.ObeyDiscards(m.Discards, old)
		n.Restart.OnNamed()
	} else {
		n.lease.RenewNow() // a leader is at work, and waits for what this process holds
	}
	if !n.HasBackend() {
		n.loans.OnTable(old)
		n.borrower.OnTable(old)
	}
	n.noteDepartures(old)
	n.ForgetRemoved()
	n.fetches.onTable(old, was.Num == 0 && n.Self().Num != 0)
	policyChanged := old.Epoch > 0 && old.Settings.Refuse != n.Refuses()
	for h := range ring.Slot(ring.Slots) {
		if !old.Stalled(h) && tab.Stalled(h) {
			n.server.stalledAt = n.Now().Mono
		}
		if tab.Slots[h].Epoch != old.Slots[h].Epoch || was != n.Self() {
			n.reconfigure(h, &old.Slots[h], &tab.Slots[h], policyChanged)
		} else {
			n.catchUps.Revise(h)
		}
	}
	n.confirmations.release()
	n.retry()
}

// noteDepartures finds the members that a newer table shows as away.
func (n *Node) noteDepartures(old *ring.Table) {
	for i := range n.Table().Members {
		m := &n.Table().Members[i]
		if was := old.Member(m.Num); m.MayBeAway() && (was == nil || was.State != m.State || was.Boot != m.Boot) {
			n.Absence.OnDeparture(n.Now().Mono)
		}
	}
}

// reconfigure follows a change of a slot's owner or copies in sync (N1). An owner that
// has served the slot until now goes on without a takeover (N4), unless the policy for
// partitions has changed: its pending writes were made under the old rule.
func (n *Node) reconfigure(h ring.Slot, old, s *ring.SlotState, policyChanged bool) {
	owns := n.Owns(h)
	served := n.driver.CloseSlot(h)
	n.takeovers.OnEpoch(h)
	n.repairs.cancel(h)
	if owns && served != 0 && served == old.Epoch && s.PrevEpoch == old.Epoch && old.Owner == n.Self().Num && !policyChanged {
		n.catchUps.Revise(h)
		n.transfers.Revise(h)
		if len(s.InSync) < len(old.InSync) {
			n.catchUps.OnShort(h)
		}
		n.driver.OpenSlot(h)
		n.writes.sendAgain(h)
		return
	}
	n.writes.close(h)
	// A learner may have a write that has just ended without the copies in sync. It must
	// be compared again.
	n.catchUps.End(h)
	n.fetches.reset(h)
	n.transfers.Revise(h)
	if n.HasBackend() {
		n.stored.close(h)
	}
	if owns {
		if !n.HasBackend() {
			n.catchUps.Stagger(h)
		}
		n.takeovers.Begin(h)
	} else {
		n.server.dismissWaiting(h)
	}
}

// onOpened begins to serve a slot after its takeover.
func (n *Node) onOpened(h ring.Slot) {
	n.driver.OpenSlot(h)
	if !n.HasBackend() {
		n.repairs.schedule(h)
	}
	n.catchUps.OnShort(h)
	n.stats.Takeovers++
	n.extendDeadlines(h)
	n.server.serveWaiting(h)
}

// extendDeadlines is called when this member begins to serve a slot that another one has served (E3).
func (n *Node) extendDeadlines(h ring.Slot) {
	for e := range n.Records.InSlot(h) {
		if !e.Dead {
			n.ExtendDeadline(e)
		}
		n.Records.Schedule(e)
	}
}
