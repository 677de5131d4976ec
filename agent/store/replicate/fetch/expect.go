package fetch

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// This file keeps the list of the members that may have hinted records.

// expectFor is how long a member is asked if it cannot say when it has handed off its hinted records.
const expectFor = time.Minute

// expectation is the reason to believe that a member has hinted records.
type expectation struct {
	round uint64 // Answers to pings from this one on can disprove it.
	until int64
}

// expect notes that a member may have served sessions without their owners.
func (f *Fetches) expect(num member.Number) {
	m := f.view.Table().Member(num)
	if f.view.Refuses() || m == nil || m.Witness || m.ID == f.view.ID {
		return
	}
	if _, ok := f.expected[num]; !ok && !f.view.IsAlone() {
		f.ResetAll() // it may have newer records than the members that were asked
	}
	f.expected[num] = expectation{f.peers.NextPing(), f.view.Now().Mono + int64(expectFor)}
}

// suspect does so, and asks the member whether it is true.
func (f *Fetches) suspect(num member.Number) {
	f.expect(num)
	if _, ok := f.expected[num]; ok {
		f.peers.Ping(f.view.Incarnation(num))
	}
}

// SuspectAll must be called when any member may have served this one's slots.
func (f *Fetches) SuspectAll() {
	members := f.view.Table().Members
	for i := range members {
		if members[i].State != ring.Down {
			f.suspect(members[i].Num)
		}
	}
}

// OnReturn must be called when a member has shown that it is in contact again.
func (f *Fetches) OnReturn(num member.Number) {
	f.peers.Peer(num).Expect()
	f.suspect(num)
}

// OnPong takes a member's word on its hinted records.
func (f *Fetches) OnPong(num member.Number, m *message.Pong) {
	switch x, ok := f.expected[num]; {
	case !m.Clean:
		f.expect(num)
	case ok && m.Nonce >= x.round:
		delete(f.expected, num)
	}
}

// OnTable finds the members that have returned, and slots that a stand-in may have served (S7, S8). isFirst says
// that no earlier table named this process.
func (f *Fetches) OnTable(old *ring.Table, isFirst bool) {
	members := f.view.Table().Members
	for i := range members {
		m := &members[i]
		switch was := old.Member(m.Num); {
		case was == nil:
		case m.State == ring.Down && was.State != ring.Down:
			delete(f.expected, m.Num)
		case m.State != ring.Down && (was.State == ring.Down || was.Boot != m.Boot):
			f.OnReturn(m.Num)
		}
	}
	hasRestarted := isFirst && old.ByID(f.view.ID) != nil
	if hasRestarted || f.hadStandIn(old) {
		f.ResetAll()
		f.SuspectAll()
	}
}

// hadStandIn reports whether some slot was stalled in the table before the present one, or in between.
func (f *Fetches) hadStandIn(old *ring.Table) bool {
	for h := range ring.Slot(ring.Slots) {
		slot := &f.view.Table().Slots[h]
		if old.Stalled(h) || slot.Lost && slot.Epoch != old.Slots[h].Epoch {
			return true
		}
	}
	return false
}

// tickExpected asks the members again, and gives up on those whose time is over.
func (f *Fetches) tickExpected() {
	for _, num := range replica.SortedKeys(f.expected) {
		if f.expected[num].until <= f.view.Now().Mono || f.view.Table().Member(num) == nil {
			delete(f.expected, num)
		} else {
			f.peers.PingAgain(num)
		}
	}
}

// sources returns the members to ask.
func (f *Fetches) sources() (from []ring.Incarnation) {
	if f.view.IsAlone() {
		return slices.Clone(f.view.Side())
	}
	for _, num := range replica.SortedKeys(f.expected) {
		if x := f.view.Incarnation(num); !f.peers.IsSilent(num, Timeout) && !f.view.HasEnded(x) {
			from = append(from, x)
		}
	}
	return from
}

// AreDue reports whether sessions may have to be fetched before they are served.
func (f *Fetches) AreDue() bool { return len(f.expected) > 0 || len(f.view.Side()) > 0 }
