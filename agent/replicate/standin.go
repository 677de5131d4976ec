package replicate

import (
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
)

// ServeAlone has a restarted member serve although no table names it (S7).
func (n *Node) ServeAlone(t replica.Time, out *replica.Out) {
	n.begin(t, out)
	n.Restart.BeginAlone()
	n.router.retryWaiting()
	n.end()
}

// standIn is fetchFirst for a member that is not in the slot's set: it is alone (S7), or the slot is
// stalled (S8). Then any member may have stood in before, so all are asked for their hinted records.
func (d *detached) standIn(o *op) bool {
	h, id := o.slot, o.req.ID
	if !d.Alone {
		x := d.slots[h][id]
		if x == nil || x.tag != message.HintedOnly {
			x = d.start(&fetch{slot: h, id: id, tag: message.HintedOnly, from: d.outsiders(h), timeout: rejoinTimeout})
		}
		if !x.done {
			d.wait(x, o)
			return false
		}
	}
	switch {
	case d.restart.Knows(h, id):
		return true
	case d.Alone:
		d.finish(o, message.Unavailable("not_certain", "this agent has restarted without the members that may hold the session; try again"))
	default:
		d.finish(o, message.Retry())
	}
	return false
}

// outsiders returns the other running members that are not in the slot's set.
func (f *fetches) outsiders(h ring.Slot) (list []ring.Incarnation) {
	for i := range f.Table.Members {
		m := &f.Table.Members[i]
		x := m.Incarnation()
		if x != f.Self && !m.Witness && !f.Table.Slots[h].InSyncHas(x) && (m.State == ring.Joining || m.State != ring.Down && f.Detached.Alive[x]) {
			list = append(list, x)
		}
	}
	return list
}
