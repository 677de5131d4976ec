package touch

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Batch is sessions that were used, by their ids and slots.
type Batch struct {
	Since int64 // when the first of them was used
	IDs   []session.ID
	Slots []ring.Slot
	found []*session.Entry
}

// Find returns the entries of the sessions. Those that are not in the table are nil.
func (b *Batch) Find(t *session.Table) []*session.Entry {
	if cap(b.found) < len(b.IDs) {
		b.found = make([]*session.Entry, cap(b.IDs))
	}
	b.found = b.found[:len(b.IDs)]
	t.Find(b.Slots, b.IDs, b.found)
	return b.found
}

// Reset empties the batch and keeps its memory.
func (b *Batch) Reset() {
	clear(b.IDs)
	clear(b.found)
	b.IDs, b.Slots, b.found = b.IDs[:0], b.Slots[:0], b.found[:0]
}
