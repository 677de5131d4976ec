package engine

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// OlderCopies returns the slots of which this process has a copy that the table does not count: it has loaded the
// copy at its start, or was dropped from the slot's set. It would go on with that copy if the others were removed.
func (e *Engine) OlderCopies() (slots ring.SlotSet) {
	e.read(func(n *replicate.Node) {
		t, self := n.Table(), n.Sender()
		var former []ring.Slot
		for h := range ring.Slot(ring.Slots) {
			switch s := &t.Slots[h]; {
			case s.InSyncHas(self):
			case slices.Contains(s.Learners, self): // it may have received only a part
			case n.Store.Holds(h) == replica.Complete:
				slots.Add(h)
			default:
				former = append(former, h)
			}
		}
		// An empty slot does not show whether it had a copy here. So the slots that belong here count together.
		isForeign := func(h ring.Slot) bool {
			i := slices.Index(t.Walk(h), self.Num)
			return i < 0 || i > int(t.Settings.Replicas)
		}
		if !slices.ContainsFunc(former, func(h ring.Slot) bool { return hasCopiedRecord(n, h) && !isForeign(h) }) {
			return
		}
		for _, h := range slices.DeleteFunc(former, isForeign) {
			slots.Add(h)
		}
	})
	return slots
}

// hasCopiedRecord reports whether a slot has a record beside those that were written without its owner.
func hasCopiedRecord(n *replicate.Node, h ring.Slot) (found bool) {
	if n.Records.Count(h) > 0 {
		n.Records.Each(h, func(e *session.Entry) bool {
			found = !e.Hinted
			return !found
		})
	}
	return found
}
