package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
)

// Queues are the lengths of a member's longest queues. Each has a bound, since queues take
// memory while other members are slow.
type Queues struct {
	Waiting    int // requests for one slot, one session, or this member
	Queued     int // writes that wait for one session
	Duplicates int // of one operation
	Bulk       int64
	Takeover   int // records on their way to the copies of one slot that opens
	CatchUps   int // slots
	Touches    int // answers that wait until the copies know of a use
}

// Queues measures the queues. It visits everything that waits, for tests.
func (n *Node) Queues() Queues {
	q := Queues{Waiting: len(n.confirmations.waiting), CatchUps: n.catchUps.Active(), Touches: len(n.touchAcks.waiting), Bulk: n.transfers.InFlight()}
	for h := range ring.Slot(ring.Slots) {
		q.Waiting = max(q.Waiting, len(n.server.waiting[h]))
		q.Takeover = max(q.Takeover, n.takeovers.InFlight(h))
		for _, f := range n.fetches.slots[h] {
			q.Waiting = max(q.Waiting, len(f.waiting))
		}
		for _, x := range n.writes.batches.holds {
			q.Waiting, q.Duplicates = max(q.Waiting, len(x.waiting)), max(q.Duplicates, len(x.op.duplicates))
		}
		for _, w := range n.writes.slots[h] {
			q.Waiting, q.Queued = max(q.Waiting, len(w.reads)), max(q.Queued, len(w.queue))
			for _, o := range slices.AppendSeq(slices.Clone(w.queue), w.ops) {
				q.Duplicates = max(q.Duplicates, len(o.duplicates))
			}
		}
	}
	return q
}
