package ring

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Loss counts the slots that only some members have in sync.
type Loss struct {
	// Lost slots restart empty without these members.
	Lost int
	// Outdated slots go on with an older copy.
	Outdated int
}

// OnlyAt returns what is lost with the members for which goes is true: the slots in which one of these is in sync,
// and no other that runs. The caller knows which do, since without a leader the table does not change. older returns
// a member's copies that the table does not count, and false if no process of it runs. An external store loses nothing.
func (t *Table) OnlyAt(goes, runs func(*Member) bool, older func(*Member) (SlotSet, bool)) (loss Loss) {
	if t.Settings.HasBackend() {
		return loss
	}
	going, staying, heirs := map[Incarnation]bool{}, map[Incarnation]bool{}, map[member.Number]*SlotSet{}
	for i := range t.Members {
		m := &t.Members[i]
		going[m.Incarnation()] = goes(m)
		staying[m.Incarnation()] = !goes(m) && m.State != Down && runs(m)
		if copies, present := older(m); present && !goes(m) {
			heirs[m.Num] = &copies
		}
	}
	for h := range Slot(Slots) {
		set := t.Slots[h].InSync
		if !slices.ContainsFunc(set, func(x Incarnation) bool { return going[x] }) || slices.ContainsFunc(set, func(x Incarnation) bool { return staying[x] }) {
			continue
		}
		if t.goesOn(h, heirs) {
			loss.Outdated++
		} else {
			loss.Lost++
		}
	}
	return loss
}

// goesOn reports whether the member that would get a slot has an older copy of it. That is one whose last run was in
// sync, or else the first along the ring.
func (t *Table) goesOn(h Slot, heirs map[member.Number]*SlotSet) bool {
	if slices.ContainsFunc(t.Slots[h].InSync, func(x Incarnation) bool { return heirs[x.Num] != nil && heirs[x.Num].Has(h) }) {
		return true
	}
	for _, num := range t.Walk(h) {
		if copies := heirs[num]; copies != nil {
			return copies.Has(h)
		}
	}
	return false
}
