package engine

import (
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/restart"
)

// Serves reports whether a session that is created at this agent would be served.
func (e *Engine) Serves() (yes bool) {
	e.read(func(n *replicate.Node) {
		if yes = n.IsAlone(); yes || n.Self().Num == 0 || n.LeaseOver() {
			return
		}
		for h := ring.Slot(0); h < ring.Slots && !yes; h++ {
			if n.Refuses() && len(n.Table().Slots[h].InSync) < int(n.Table().Settings.MinCopies) {
				continue
			}
			yes = !n.Table().Stalled(h) || n.Table().StandIn(h) != 0
		}
	})
	return yes
}

// ServesAlone reports whether this member serves sessions without a leader.
func (e *Engine) ServesAlone() (yes bool) {
	e.read(func(n *replicate.Node) { yes = n.IsAlone() })
	return yes
}

// AwaitedSlots counts the slots whose Redis keys cannot be read without an absent member.
func (e *Engine) AwaitedSlots() (count int) {
	e.read(func(n *replicate.Node) { count = n.AwaitedSlots() })
	return count
}

// ServesKeys reports whether two thirds of the Redis keys can be served without an absent member. A few slots
// do not count: if the absent members have failed, a load balancer would drop all that are left.
func (e *Engine) ServesKeys() bool { return 3*e.AwaitedSlots() < ring.Slots }

// Awaited returns the members whose saved sessions this process waits for, and how much longer at most. The time
// is zero if it does not wait. Without members, it waits for a leader.
func (e *Engine) Awaited() (members []member.Number, left time.Duration) {
	e.read(func(n *replicate.Node) {
		if n.Restart.IsAwaiting() {
			members, left = n.Restart.Awaited(), max(n.Restart.TimeToAwait(), 1)
		}
	})
	return members, left
}

// Missed returns the names of the members without whose saved sessions this process has gone on, until they are back.
func (e *Engine) Missed() (names []string) {
	e.read(func(n *replicate.Node) { names = missedBy(n) })
	return names
}

func missedBy(n *replicate.Node) (names []string) {
	for _, num := range n.Restart.Missed() {
		if m := n.Table().Member(num); m != nil {
			names = append(names, m.Name)
		}
	}
	return names
}

// logMissed logs when this process begins and ends to serve without the sessions that others may have saved.
func (e *Engine) logMissed(names []string) {
	switch misses := len(names) > 0; {
	case misses && !e.misses:
		e.log.Warn("serving without the last changes of members that have not returned, which may include logouts", "members", strings.Join(names, ", "))
	case !misses && e.misses:
		e.log.Info("all awaited members have returned or left")
	}
	e.misses = len(names) > 0
}

// PeerStops reports that a process is stopping, and saves the sessions that nobody takes over.
func (e *Engine) PeerStops(id member.ID, boot member.Boot) {
	e.step(func(now replica.Time, out *replica.Out) {
		if m := e.node.Table().ByID(id); m != nil {
			e.node.PeerStops(now, ring.Incarnation{Num: m.Num, Boot: boot}, out)
		}
	})
}

// AnnounceSave tells the leader that this process will save its sessions.
func (e *Engine) AnnounceSave() { e.read(func(n *replicate.Node) { n.Restart.Announce() }) }

// IsLastHolder reports whether this process has sessions that none of the staying runs holds.
func (e *Engine) IsLastHolder(staying []member.Boot) (yes bool) {
	e.read(func(n *replicate.Node) { yes = n.Restart.IsLastHolder(staying) })
	return yes
}

// Manifest returns what this process would save. It reports false if this is not a member.
func (e *Engine) Manifest(staying []member.Boot) (m restart.Manifest, ok bool) {
	e.read(func(n *replicate.Node) { m, ok = n.Restart.Manifest(staying) })
	return m, ok
}

// Save returns what this process saves, its date, and a function that appends the records of a slot. That is nil if
// this is not a member. The engine must not get requests or messages any more.
//
// A downtime that is still in doubt is left to the next process: the records are saved as of before it (C2).
func (e *Engine) Save(staying []member.Boot) (m restart.Manifest, date time.Time, appendSlot func([]byte, ring.Slot) []byte) {
	m, ok := e.Manifest(staying)
	if !ok {
		return m, date, nil
	}
	doubted := e.Figures().Downtime
	return m, e.WallTime().Add(-doubted), func(b []byte, h ring.Slot) []byte {
		at := replica.Time{Mono: e.clock().Mono - int64(doubted)}
		e.read(func(n *replicate.Node) { b = n.Restart.AppendSlot(b, at, &m, h) })
		return b
	}
}

// Restore takes the manifest of the process before this one, and its date, after Load has taken its records.
func (e *Engine) Restore(m restart.Manifest, written time.Time) {
	age := max(e.WallTime().Sub(written), 0)
	e.read(func(n *replicate.Node) { n.Restart.Restore(m, age) })
}
