package keystate

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Bounds of the watched keys in one slot.
const (
	maxWatches          = 512
	maxUnshardedWatches = 64 << 10
)

// Watches has a ticket for each key that a client watches, by the hash of its id. Versions do not show
// every write: one that changes nothing makes none, and a deleted key has none.
//
// Only the owner has the tickets. To lose one is safe, since the client repeats its transaction.
type Watches [ring.Slots]map[uint64][8]byte

// Ticket returns the key's ticket, which all its watchers share.
func (w *Watches) Ticket(h ring.Slot, id session.ID, random *rand.Rand) []byte {
	sum := xxhash.Sum64String(string(id))
	t, ok := w[h][sum]
	if !ok {
		if n := len(w[h]); n == 0 || n == maxWatches && !id.IsUnsharded() || n == maxUnshardedWatches { // nearly all were abandoned
			w[h] = map[uint64][8]byte{}
		}
		binary.LittleEndian.PutUint64(t[:], random.Uint64())
		w[h][sum] = t
	}
	return t[:]
}

// IsValid reports whether the key has not been written since the ticket was issued.
func (w *Watches) IsValid(h ring.Slot, id session.ID, ticket []byte) bool {
	t, ok := w[h][xxhash.Sum64String(string(id))]
	return ok && bytes.Equal(t[:], ticket)
}

// Void notes a write of the key.
func (w *Watches) Void(h ring.Slot, id session.ID) {
	if len(w[h]) > 0 {
		delete(w[h], xxhash.Sum64String(string(id)))
	}
}
