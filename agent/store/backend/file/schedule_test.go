package file

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// schedule lets the calls that agents make to their disks happen one by one, in a random order,
// with pauses of any length between those of one agent.
type schedule struct {
	*rand.Rand
	dir string

	mu      sync.Mutex
	waiting []chan struct{}
}

var errDead = errors.New("this agent has died")

// agent opens a store whose process dies after so many calls. A server may execute its calls
// twice.
func (c *schedule) agent(t *testing.T, life int) *Store {
	s, err := open(t.Context(), disk{path: c.dir}, false, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	s.disk.around = func(name, path string, call func() error) error {
		turn := make(chan struct{})
		c.mu.Lock()
		c.waiting = append(c.waiting, turn)
		c.mu.Unlock()
		<-turn
		life--
		switch {
		case life < 0:
			return errDead
		case life == 0 && name == "write": // half of it
			if call() == nil {
				_ = os.Truncate(filepath.Join(c.dir, path), c.Int64N(100))
			}
			return errDead
		case (name == "rename" || name == "remove") && c.IntN(20) == 0:
			_ = call()
		}
		return call()
	}
	return s
}

// run gives turns until done is closed.
func (c *schedule) run(done <-chan struct{}) {
	for {
		synctest.Wait()
		select {
		case <-done:
			return
		default:
		}
		c.mu.Lock()
		if len(c.waiting) == 0 || c.IntN(50) == 0 {
			c.mu.Unlock()
			time.Sleep(time.Duration(c.IntN(int(createTimeout)))) // for those that wait for time
			continue
		}
		i := len(c.waiting) - 1 // mostly the same agent again, so that the others have long pauses
		if c.IntN(4) == 0 {
			i = c.IntN(len(c.waiting))
		}
		turn := c.waiting[i]
		c.waiting = append(c.waiting[:i], c.waiting[i+1:]...)
		c.mu.Unlock()
		close(turn)
	}
}

// history has what agents did to one session.
type history struct {
	sync.Mutex
	saved        map[string]*backend.Session // all versions, by their data
	acknowledged []string
	changes      map[string]int // of a version: that were acknowledged
	attempts     map[string]int // of a version: that may have been made
}

// change loads a session and saves its next version.
func (h *history) change(ctx context.Context, t *testing.T, s *Store, id session.ID, deadline time.Time) {
	h.Lock()
	before := len(h.acknowledged)
	h.Unlock()
	got, err := s.Load(ctx, id)
	if err != nil {
		return
	}
	base, old := session.Version{}, ""
	if got != nil {
		base, old = got.Version, string(got.Data)
	}
	next := backendtest.NewSession(id, base, 8)
	next.Deadline = deadline
	h.Lock()
	next.Version.Gen.Epoch = uint64(len(h.saved) + 1) // no version comes back
	for _, x := range h.acknowledged[:before] {
		if x != old && h.attempts[x] == 0 && !h.over(x) {
			t.Errorf("loaded %x after %x was acknowledged", old, x)
		}
	}
	// From now on, others may load it.
	h.saved[string(next.Data)] = next
	h.attempts[old]++
	h.Unlock()

	err = s.Save(ctx, backend.Change{Base: base, Next: next})
	h.Lock()
	defer h.Unlock()
	switch {
	case err == nil:
		h.acknowledged = append(h.acknowledged, string(next.Data))
		if h.changes[old]++; h.changes[old] > 1 && old != "" {
			t.Errorf("%x was changed twice", old)
		}
	case errors.Is(err, backend.ErrConflict), errors.Is(err, backend.ErrUnavailable):
		h.attempts[old]--
	}
}

// over reports whether a version may have been deleted by a sweep.
func (h *history) over(data string) bool {
	return h.saved[data].Deadline.Before(time.Now().Add(time.Hour))
}

func testSchedule(t *testing.T, seed uint64) {
	c := &schedule{Rand: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir()}
	h := &history{saved: map[string]*backend.Session{}, changes: map[string]int{}, attempts: map[string]int{}}
	id := backendtest.NewID()
	var agents sync.WaitGroup
	for i := range 3 {
		life := 1 << 30
		if i > 0 && c.IntN(2) == 0 {
			life = c.IntN(60)
		}
		s, random := c.agent(t, life), rand.New(rand.NewPCG(seed, uint64(i+1)))
		agents.Go(func() {
			for range 5 {
				deadline := time.Now().Add(24 * time.Hour)
				switch random.IntN(8) {
				case 0:
					_ = s.Extend(t.Context(), []backend.Deadline{{ID: id, At: deadline}})
				case 1:
					_, _ = s.Sweep(t.Context(), time.Now())
				case 2:
					h.change(t.Context(), t, s, id, time.Now().Add(-time.Hour))
				default:
					h.change(t.Context(), t, s, id, deadline)
				}
			}
		})
	}
	done := make(chan struct{})
	go func() {
		agents.Wait()
		close(done)
	}()
	c.run(done)
	final, err := openDir(t, c.dir).Load(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range h.acknowledged {
		if h.attempts[x] == 0 && !h.over(x) && (final == nil || string(final.Data) != x) {
			t.Errorf("%x was acknowledged and is lost", x)
		}
	}
	if final != nil && h.saved[string(final.Data)] == nil {
		t.Errorf("%x was never saved", final.Data)
	}
}

// Whatever the order of what agents do to the directory, and wherever some of them stop, no
// acknowledged change is lost, and none is made to a version that was replaced.
func TestStore_anyOrderOfCalls(t *testing.T) {
	t.Parallel()
	first := rand.Uint64()
	for i := range uint64(60) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testSchedule(t, first+i) })
		})
	}
}
