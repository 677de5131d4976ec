package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// Adopt takes a table from this agent's Raft server. It also replaces a different table
// of the same epoch, and one with an epoch that is too high to be true: these came from a
// faulty member.
func (n *Node) Adopt(t replica.Time, tab *ring.Table, out *replica.Out) {
	n.begin(t, out)
	if tab.Epoch > n.Table.Epoch || tab.Epoch == n.Table.Epoch && !tab.Same(n.Table) || n.Table.Epoch > tab.Epoch+ring.MaxJump {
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
	if t, err := n.Table.Merge(d); err == nil && t != n.Table {
		n.adopt(t)
	}
}

func (n *Node) adopt(tab *ring.Table) {
	old, was := n.Table, n.Self
	if n.Alone {
		was = ring.Incarnation{}
	}
	n.Table, n.Out.Table = tab, tab
	n.policyChanged = old.Epoch > 0 && n.Refuse != tab.Settings.Refuse
	n.Refuse = tab.Settings.Refuse
	if !slices.Equal(old.Keys, tab.Keys) {
		n.Keys = session.NewKeyring(tab.Keys)
	}
	n.lease.TableAt = n.Now.Mono
	n.attach()
	n.Self = ring.Incarnation{}
	if m := tab.ByID(n.ID); m != nil && m.Boot == n.Boot {
		n.Self = m.Incarnation()
		n.retirement.ObeyDiscards(m.Discards, old)
		n.Restart.OnNamed()
	} else {
		n.lease.RenewAt = 0 // a leader is at work, and waits for what this process holds
	}
	n.lender.OnTable(old)
	n.borrower.OnTable(old)
	n.voter.OnTable(old)
	n.rejoins.onTable(old)
	for h := range ring.Slot(ring.Slots) {
		n.rejoins.expectStandIns(h, old, was.Num == 0)
		if tab.Slots[h].Epoch != old.Slots[h].Epoch || was != n.Self {
			n.reconfigure(h, &old.Slots[h], &tab.Slots[h])
		} else {
			n.catchUps.Revise(h)
		}
	}
	if len(n.moved) > 0 {
		n.touches.HandOver(n.moved)
		n.moved = n.moved[:0]
	}
	n.router.retryWaiting()
}

// attach ends the detached mode.
func (n *Node) attach() {
	if n.Detached.On {
		n.Detached.On = false
		n.Restart.EndAlone()
		n.DropOldHints()
		n.fetches.resetAll()
		for h := range ring.Slot(ring.Slots) {
			if n.HasBackend() && !n.Owns(h) {
				n.writes.close(h)
				n.stored.close(h)
			}
		}
	}
}

// reconfigure follows a change of a slot's owner or copies in sync (N1). An owner that
// has served the slot until now goes on without a takeover (N4), unless on_partition has
// changed: its pending writes and the copies' records were made under the old rule.
func (n *Node) reconfigure(h ring.Slot, old, s *ring.SlotState) {
	n.rejoins.addDown(h, old, s)
	owns := n.Owns(h)
	n.OtherPolicy[h] = owns && n.OtherPolicy[h] != n.policyChanged
	served := n.CloseSlot(h)
	n.takeovers.Cancel(h)
	n.repairs.cancel(h)
	if owns && served != 0 && served == old.Epoch && s.PrevEpoch == old.Epoch && old.Owner == n.Self.Num && !n.policyChanged {
		n.catchUps.Revise(h)
		n.transfers.Revise(h)
		if len(s.InSync) < len(old.InSync) {
			n.catchUps.OnShort(h)
		}
		n.OpenSlot(h)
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
	} else if served != 0 && !owns {
		n.moved = append(n.moved, h)
	}
	if owns {
		n.catchUps.Stagger(h)
		n.takeovers.Begin(h)
	} else {
		n.server.dismissWaiting(h)
	}
}

// onOpened begins to serve a slot after its takeover.
func (n *Node) onOpened(h ring.Slot) {
	n.OpenSlot(h)
	n.OtherPolicy[h] = false
	n.repairs.schedule(h)
	n.catchUps.OnShort(h)
	n.Stats.Takeovers++
	n.Records.Each(h, func(e *session.Entry) bool {
		n.ExtendDeadline(e)
		return true
	})
	n.Records.Reschedule(h)
	n.server.serveWaiting(h)
}
