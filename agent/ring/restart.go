package ring

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// IsContinuedBy reports whether a process that has found this store holds what the member's run
// held. Sessions that a run saved at its stop have its boot as their store id.
func (m *Member) IsContinuedBy(s Store) bool {
	return s != Store{} && (s == m.Store || s == Store(m.Boot))
}

// MayBeSaved reports whether a member in the slot's set may have saved its sessions at a stop.
func (t *Table) MayBeSaved(h Slot) bool {
	return slices.ContainsFunc(t.Slots[h].InSync, func(x Incarnation) bool { return t.MayHaveSaved(x.Num) })
}

// MayHaveSaved reports whether a member may have stopped and saved its sessions.
func (t *Table) MayHaveSaved(num member.Number) bool {
	m := t.Member(num)
	return !t.Settings.Disk && m != nil && m.Store != Store{}
}

// StandIn returns the member that serves new sessions in a stalled slot, in serve mode (S8).
// It returns 0 for all other slots.
func (t *Table) StandIn(h Slot) member.Number {
	if t.Settings.Refuse || !t.Stalled(h) {
		return 0
	}
	for _, num := range t.Walk(h) {
		if t.Member(num).State != Down {
			return num
		}
	}
	return 0
}
