package keystate

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

func key(db, i int) session.ID {
	return session.KeyIn(ring.Databases(1<<1), db, []byte(strconv.Itoa(i)))
}

func TestWatches_dropOnlyTheOldest(t *testing.T) {
	t.Parallel()
	for db, kept := range []int{keptWatches, keptUnshardedWatches} {
		w, random := new(Watches), rand.New(rand.NewPCG(1, 2))
		var tickets [][]byte
		for i := range 3*kept + 7 {
			tickets = append(tickets, w.Ticket(0, key(db, i), random))
			if oldest := max(0, i-kept); !w.IsValid(0, key(db, oldest), tickets[oldest]) {
				t.Fatalf("database %d: ticket %d is lost at %d", db, oldest, i)
			}
		}
		if w.IsValid(0, key(db, kept), tickets[kept]) {
			t.Errorf("database %d: an abandoned ticket stays", db)
		}
	}
}

func TestWatches_aTicketThatIsAskedForAgainIsNew(t *testing.T) {
	t.Parallel()
	w, random := new(Watches), rand.New(rand.NewPCG(1, 2))
	hot, unsharded := key(0, -1), key(1, -1)
	first, other := w.Ticket(0, hot, random), w.Ticket(0, unsharded, random)
	for i := range 5 * keptWatches {
		w.Ticket(0, key(0, i), random)
		if i%keptWatches == 0 && !bytes.Equal(w.Ticket(0, hot, random), first) {
			t.Fatalf("the ticket is lost after %d others", i)
		}
	}
	if !w.IsValid(0, unsharded, other) {
		t.Error("the keys of a sharded database have displaced the ticket of an unsharded one")
	}
}

func TestWatches_aWriteVoidsATicketOfAnyAge(t *testing.T) {
	t.Parallel()
	w, random := new(Watches), rand.New(rand.NewPCG(1, 2))
	var tickets [][]byte
	for i := range keptWatches + 10 {
		tickets = append(tickets, w.Ticket(0, key(0, i), random))
	}
	w.Ticket(0, key(0, 0), random)
	for i, ticket := range tickets {
		if w.Void(0, key(0, i)); w.IsValid(0, key(0, i), ticket) {
			t.Fatalf("ticket %d outlives a write", i)
		}
	}
}
