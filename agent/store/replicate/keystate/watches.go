package keystate

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// A ticket stays at least until this many other keys of its slot have been watched.
const (
	keptWatches          = 512
	keptUnshardedWatches = 64 << 10
)

// Watches has a ticket for each key that a client watches, by the hash of its id. Versions do not show
// every write: one that changes nothing makes none, and a deleted key has none.
//
// Only the owner has the tickets, and it does not learn when a client stops watching. So it drops those that nobody has
// asked for for longest. To lose one is safe, since the client repeats its transaction.
type Watches [ring.Slots]struct{ sharded, unsharded tickets }

// tickets has two generations. When the young one is full, it replaces the old one.
type tickets struct{ young, old map[uint64][8]byte }

func (t *tickets) get(sum uint64) (ticket [8]byte, ok bool) {
	if ticket, ok = t.young[sum]; !ok {
		ticket, ok = t.old[sum]
	}
	return ticket, ok
}

func (t *tickets) remove(sum uint64) {
	delete(t.young, sum)
	delete(t.old, sum)
}

// of returns the tickets that a key's belongs to, and the size of their generations.
func (w *Watches) of(h ring.Slot, id session.ID) (*tickets, int) {
	if id.IsUnsharded() {
		return &w[h].unsharded, keptUnshardedWatches
	}
	return &w[h].sharded, keptWatches
}

// Ticket returns the key's ticket, which all its watchers share. From then on it counts as the newest.
func (w *Watches) Ticket(h ring.Slot, id session.ID, random *rand.Rand) []byte {
	all, kept := w.of(h, id)
	sum := xxhash.Sum64String(string(id))
	ticket, ok := all.get(sum)
	if !ok {
		binary.LittleEndian.PutUint64(ticket[:], random.Uint64())
	}
	all.remove(sum)
	if all.young == nil || len(all.young) == kept {
		all.old, all.young = all.young, map[uint64][8]byte{}
	}
	all.young[sum] = ticket
	return ticket[:]
}

// IsValid reports whether the key has not been written since the ticket was issued.
func (w *Watches) IsValid(h ring.Slot, id session.ID, ticket []byte) bool {
	all, _ := w.of(h, id)
	t, ok := all.get(xxhash.Sum64String(string(id)))
	return ok && bytes.Equal(t[:], ticket)
}

// Void notes a write of the key.
func (w *Watches) Void(h ring.Slot, id session.ID) {
	if all, _ := w.of(h, id); len(all.young)+len(all.old) > 0 {
		all.remove(xxhash.Sum64String(string(id)))
	}
}

// Forget drops the tickets of a slot.
func (w *Watches) Forget(h ring.Slot) { w[h].sharded, w[h].unsharded = tickets{}, tickets{} }
