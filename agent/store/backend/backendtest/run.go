package backendtest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Run tests a store. Each call of open returns another handle of the same store, as another
// agent has it, and closes it at the end of t. All sessions in the store are deleted.
func Run(t *testing.T, open func(t *testing.T) backend.Store) {
	for _, test := range []struct {
		name string
		run  func(*suite)
	}{
		{"Load_returnsWhatWasSaved", (*suite).loadReturnsWhatWasSaved},
		{"Save_wantsItsBase", (*suite).saveWantsItsBase},
		{"Save_allOrNone", (*suite).saveAllOrNone},
		{"Save_oneOfSeveralWins", (*suite).saveOneOfSeveralWins},
		{"Save_atOnceAsInTurn", (*suite).saveAtOnceAsInTurn},
		{"Save_losesNoIncrement", (*suite).saveLosesNoIncrement},
		{"Extend_neverShortens", (*suite).extendNeverShortens},
		{"Save_undoesNoExtend", (*suite).saveUndoesNoExtend},
		{"List_pages", (*suite).listPages},
		{"List_filters", (*suite).listFilters},
		{"Sweep_deletesOnlyWhatIsOver", (*suite).sweepDeletesOnlyWhatIsOver},
		{"Sweep_besideWriters", (*suite).sweepBesideWriters},
		{"Context_ends", (*suite).contextEnds},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := &suite{T: t, ctx: t.Context(), a: open(t), b: open(t)}
			if s.a.ID() != s.b.ID() || s.a.ID() == [16]byte{} {
				t.Fatalf("two handles of one store have the ids %x and %x", s.a.ID(), s.b.ID())
			}
			if _, err := s.a.Sweep(s.ctx, time.Now().Add(1000*time.Hour)); err != nil {
				t.Fatal(err)
			}
			test.run(s)
		})
	}
}

type suite struct {
	*testing.T
	ctx  context.Context
	a, b backend.Store // of two agents
}

var keys = session.NewKeyring([]ring.Key{{ID: 1, Secret: [32]byte{1}}})

// NewID returns a new session id: one that a cluster has issued, or that of a key.
func NewID() session.ID {
	if rand.IntN(2) == 0 {
		return keys.Mint(ring.Slot(rand.IntN(ring.Slots)), time.Now())
	}
	key := binary.LittleEndian.AppendUint64([]byte("sess/%, \xff"), rand.Uint64())
	return session.KeyID(rand.IntN(16), key)
}

// NewSession returns a session with random data, in a version that follows another by one.
func NewSession(id session.ID, base session.Version, size int) *backend.Session {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(rand.Uint32())
	}
	base.Gen.Epoch = max(base.Gen.Epoch, 1)
	base.Ver++
	now := time.Now().Truncate(time.Millisecond)
	return &backend.Session{ID: id, Version: base, Size: size, Saved: now, Deadline: now.Add(time.Hour), Data: data}
}

func (s *suite) save(store backend.Store, base session.Version, next *backend.Session) {
	s.Helper()
	if err := store.Save(s.ctx, backend.Change{Base: base, Next: next}); err != nil {
		s.Error(err)
	}
}

func (s *suite) load(store backend.Store, id session.ID) *backend.Session {
	s.Helper()
	got, err := store.Load(s.ctx, id)
	if err != nil {
		s.Error(err)
	}
	return got
}

// want reports an error unless the store has exactly this session, or none if it is nil.
func (s *suite) want(store backend.Store, id session.ID, want *backend.Session) {
	s.Helper()
	if got := s.load(store, id); !equal(got, want) {
		s.Errorf("loaded %s\nwant   %s", text(got), text(want))
	}
}

func equal(a, b *backend.Session) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.ID == b.ID && a.Version == b.Version && a.Dead == b.Dead && a.Group == b.Group && a.Principal == b.Principal &&
		a.Size == b.Size && a.Saved.Equal(b.Saved) && a.Deadline.Equal(b.Deadline) && bytes.Equal(a.Data, b.Data)
}

func text(s *backend.Session) string {
	if s == nil {
		return "no session"
	}
	short := *s
	short.Data = s.Data[:min(len(s.Data), 8)]
	return fmt.Sprintf("%+v with %d bytes", short, len(s.Data))
}

func (s *suite) loadReturnsWhatWasSaved() {
	id := NewID()
	s.want(s.a, id, nil)
	full := NewSession(id, session.Version{Gen: session.Gen{Epoch: 1<<64 - 1, Detach: 1<<32 - 1, Num: 1<<32 - 1}, Ver: 1<<63 - 2}, 1<<20)
	full.Group, full.Principal = "größe, 'x'\\%_", strings.Repeat("p", 1000)
	dead := NewSession(id, full.Version, 0)
	dead.Dead = true
	small := NewSession(id, session.Version{}, 1)
	base := session.Version{}
	for _, next := range []*backend.Session{small, full, dead} {
		s.save(s.a, base, next)
		s.want(s.b, id, next)
		s.want(s.a, id, next)
		base = next.Version
	}
	// Times are kept in milliseconds.
	exact := NewSession(NewID(), session.Version{}, 10)
	exact.Saved, exact.Deadline = exact.Saved.Add(999_999), exact.Deadline.Add(999_999)
	s.save(s.a, session.Version{}, exact)
	exact.Saved, exact.Deadline = exact.Saved.Add(-999_999), exact.Deadline.Add(-999_999)
	s.want(s.b, exact.ID, exact)
}

func (s *suite) saveUndoesNoExtend() {
	first := NewSession(NewID(), session.Version{}, 10)
	s.save(s.a, session.Version{}, first)
	later := first.Deadline.Add(time.Minute)
	if err := s.b.Extend(s.ctx, []backend.Deadline{{ID: first.ID, At: later}}); err != nil {
		s.Fatal(err)
	}
	next := *first
	next.Version.Gen.Epoch++
	change := backend.Change{Base: first.Version, BaseDeadline: first.Deadline, Next: &next}
	if err := s.a.Save(s.ctx, change); !errors.Is(err, backend.ErrConflict) {
		s.Errorf("a change of a session whose deadline was extended meanwhile: %v", err)
	}
	next.Deadline, change.BaseDeadline = later, later
	if err := s.a.Save(s.ctx, change); err != nil {
		s.Error(err)
	}
	s.want(s.b, first.ID, &next)
}

func (s *suite) saveWantsItsBase() {
	id := NewID()
	first := NewSession(id, session.Version{}, 10)
	second := NewSession(id, first.Version, 10)
	conflict := func(base session.Version) {
		s.Helper()
		next := NewSession(id, second.Version, 10)
		for _, store := range []backend.Store{s.a, s.b} {
			if err := store.Save(s.ctx, backend.Change{Base: base, Next: next}); !errors.Is(err, backend.ErrConflict) {
				s.Fatalf("saved on base %v: %v, want ErrConflict", base, err)
			}
		}
	}
	conflict(first.Version)
	s.want(s.b, id, nil)
	s.save(s.a, session.Version{}, first)
	conflict(session.Version{})
	s.save(s.b, first.Version, second)
	conflict(session.Version{})
	conflict(first.Version)
	s.want(s.a, id, second)
}

func (s *suite) saveAllOrNone() {
	old, renewed, other := NewID(), NewID(), NewID()
	first := NewSession(old, session.Version{}, 10)
	s.save(s.a, session.Version{}, first)
	tombstone, moved := NewSession(old, first.Version, 0), NewSession(renewed, session.Version{}, 10)
	tombstone.Dead = true
	err := s.a.Save(s.ctx, backend.Change{Next: moved}, backend.Change{Base: first.Version, Next: tombstone},
		backend.Change{Base: first.Version, Next: NewSession(other, first.Version, 10)})
	if !errors.Is(err, backend.ErrConflict) {
		s.Fatalf("%v, want ErrConflict", err)
	}
	s.want(s.b, old, first)
	s.want(s.b, renewed, nil)
	s.want(s.b, other, nil)
	if err := s.a.Save(s.ctx, backend.Change{Next: moved}, backend.Change{Base: first.Version, Next: tombstone}); err != nil {
		s.Fatal(err)
	}
	s.want(s.b, old, tombstone)
	s.want(s.b, renewed, moved)
}

// Of several writers with one base exactly one wins, and its version is what all others load.
func (s *suite) saveOneOfSeveralWins() {
	for range 10 {
		id, base := NewID(), session.Version{}
		for range 5 {
			won := make(chan *backend.Session, 8)
			var all sync.WaitGroup
			for i := range cap(won) {
				store := []backend.Store{s.a, s.b}[i%2]
				all.Go(func() {
					next := NewSession(id, base, 100)
					next.Version.Gen.Num = 1 // equal for all
					err := store.Save(s.ctx, backend.Change{Base: base, Next: next})
					if err == nil {
						won <- next
					} else if !errors.Is(err, backend.ErrConflict) {
						s.Errorf("%v, want ErrConflict", err)
					}
				})
			}
			all.Wait()
			if len(won) != 1 {
				s.Fatalf("%d writers won on base %v", len(won), base)
			}
			next := <-won
			s.want(s.a, id, next)
			s.want(s.b, id, next)
			base = next.Version
		}
	}
}

// Changes that are saved at the same time, some of them on the same base, on each other or on a
// version that is gone, have an outcome that they could also have one after the other.
func (s *suite) saveAtOnceAsInTurn() {
	current := map[session.ID]*backend.Session{}
	for range 6 {
		current[NewID()] = nil
	}
	for range 10 {
		type write struct {
			base, next *backend.Session
			err        error
		}
		writes := map[session.ID][]*write{}
		var all sync.WaitGroup
		for id, now := range current {
			bases := []*backend.Session{now, now, NewSession(id, session.Version{Ver: 7}, 1)}
			for i := range 7 {
				w := &write{base: bases[rand.IntN(len(bases))]}
				var base session.Version
				if w.base != nil {
					base = w.base.Version
				}
				w.next = NewSession(id, session.Version{Gen: session.Gen{Epoch: base.Gen.Epoch + 1, Detach: uint32(i)}, Ver: base.Ver}, 100)
				bases = append(bases, w.next)
				writes[id] = append(writes[id], w)
				all.Go(func() {
					w.err = []backend.Store{s.a, s.b}[i%2].Save(s.ctx, backend.Change{Base: base, Next: w.next})
				})
			}
		}
		all.Wait()
		for id, of := range writes {
			first, saved := current[id], 0
			for range of { // in the order in which they build on each other
				if i := slices.IndexFunc(of, func(w *write) bool { return w.err == nil && w.base == current[id] }); i >= 0 {
					current[id] = of[i].next
					saved++
				}
			}
			for _, w := range of {
				if w.err == nil {
					saved--
				} else if !errors.Is(w.err, backend.ErrConflict) || current[id] == first && w.base == first {
					s.Errorf("saved on %s: %v; the store had %s", text(w.base), w.err, text(first))
				}
			}
			if saved != 0 {
				s.Errorf("%d changes were saved on a version that the store did not have", -saved)
			}
			s.want(s.a, id, current[id])
		}
	}
}

// Writers that load, change and save lose no change of each other, and none sees an older
// version than it has seen before.
func (s *suite) saveLosesNoIncrement() {
	id := NewID()
	s.save(s.a, session.Version{}, NewSession(id, session.Version{}, 10))
	var acknowledged atomic.Uint64
	var all sync.WaitGroup
	for i := range 6 {
		store := []backend.Store{s.a, s.b}[i%2]
		all.Go(func() {
			for range 30 {
				saved := acknowledged.Load()
				got, err := store.Load(s.ctx, id)
				if err != nil || got == nil || got.Version.Ver < 1+saved {
					s.Errorf("loaded %s, %v, after %d changes", text(got), err, saved)
					return
				}
				switch err := store.Save(s.ctx, backend.Change{Base: got.Version, Next: NewSession(id, got.Version, 10)}); {
				case err == nil:
					acknowledged.Add(1)
				case !errors.Is(err, backend.ErrConflict):
					s.Error(err)
				}
			}
		})
	}
	all.Wait()
	if got := s.load(s.b, id); got.Version.Ver != 1+acknowledged.Load() {
		s.Errorf("%d changes were acknowledged, the session has version %d", acknowledged.Load(), got.Version.Ver)
	}
}

func (s *suite) extendNeverShortens() {
	one, two := NewSession(NewID(), session.Version{}, 10), NewSession(NewID(), session.Version{}, 10)
	s.save(s.a, session.Version{}, one)
	s.save(s.a, session.Version{}, two)
	extend := func(store backend.Store, by time.Duration) {
		at := one.Deadline.Add(by)
		if err := store.Extend(s.ctx, []backend.Deadline{{ID: NewID(), At: at}, {ID: one.ID, At: at}, {ID: two.ID, At: at}}); err != nil {
			s.Error(err)
		}
	}
	extend(s.a, -time.Minute)
	s.want(s.b, one.ID, one)
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() {
			for j := range 20 {
				extend([]backend.Store{s.a, s.b}[i%2], time.Duration((j*7+i)%80)*time.Minute)
			}
		})
	}
	all.Wait()
	latest := one.Deadline.Add(79 * time.Minute) // j = 11, i = 2
	one.Deadline, two.Deadline = latest, latest
	s.want(s.a, one.ID, one)
	s.want(s.b, two.ID, two)
	// A change after that has its own deadline.
	next := NewSession(one.ID, one.Version, 10)
	s.save(s.b, one.Version, next)
	s.want(s.a, one.ID, next)
}

// fill saves sessions, some of which no list may show, and returns the others in order.
func (s *suite) fill(n int) (living []backend.Session) {
	for i := range n {
		next := NewSession(NewID(), session.Version{}, i)
		next.Group, next.Principal = []string{"", "shop", "blog"}[i%3], []string{"", "ann", "bob", "eve"}[i%4]
		switch i % 10 {
		case 8:
			next.Dead = true
		case 9:
			next.Deadline = next.Saved.Add(-time.Minute)
		default:
			living = append(living, *next)
		}
		s.save(s.a, session.Version{}, next)
	}
	slices.SortFunc(living, func(a, b backend.Session) int { return strings.Compare(string(a.ID), string(b.ID)) })
	for i := range living {
		living[i].Data = nil
	}
	return living
}

func (s *suite) wantList(f session.Filter, want []backend.Session) {
	s.Helper()
	f.Now = time.Now()
	got, err := s.b.List(s.ctx, f)
	if err != nil {
		s.Fatal(err)
	}
	if !slices.EqualFunc(got, want, func(a, b backend.Session) bool { return a.Data == nil && equal(&a, &b) }) {
		s.Fatalf("%+v: %d sessions\n%+v\nwant %d\n%+v", f, len(got), got, len(want), want)
	}
}

func (s *suite) listPages() {
	s.wantList(session.Filter{Limit: 10}, nil)
	want := s.fill(60)
	s.wantList(session.Filter{}, want)
	f := session.Filter{Limit: 7}
	for len(want) > 0 {
		page := want[:min(f.Limit, len(want))]
		s.wantList(f, page)
		want, f.After = want[len(page):], string(page[len(page)-1].ID)
	}
	s.wantList(f, nil)
	if got, err := s.b.List(s.ctx, session.Filter{Now: time.Now(), Overdue: time.Hour}); err != nil || len(got) != 54 { // all but the tombstones
		s.Errorf("%d sessions with the overdue ones, %v, want 54", len(got), err)
	}
}

func (s *suite) listFilters() {
	all := s.fill(60)
	for _, f := range []session.Filter{
		{Group: "shop"}, {Principal: "ann"}, {Group: "blog", Principal: "eve", Limit: 2}, {Group: "none"},
		{Prefix: string(all[20].ID[:6])}, {Prefix: string(all[20].ID[:3])}, {Prefix: string(all[20].ID)}, {Prefix: "B"}, {Prefix: "%"},
		{After: string(all[20].ID[:5]), Group: "shop"}, {After: "zz"}, {After: string(all[30].ID), Prefix: string(all[20].ID[:6])},
	} {
		var want []backend.Session
		for _, x := range all {
			if strings.HasPrefix(string(x.ID), f.Prefix) && string(x.ID) > f.After && (f.Group == "" || f.Group == x.Group) &&
				(f.Principal == "" || f.Principal == x.Principal) && (f.Limit == 0 || len(want) < f.Limit) {
				want = append(want, x)
			}
		}
		s.wantList(f, want)
	}
}

func (s *suite) sweepDeletesOnlyWhatIsOver() {
	now := time.Now().Truncate(time.Millisecond)
	var kept, over []*backend.Session
	for i := range 20 {
		next := NewSession(NewID(), session.Version{}, 10)
		next.Dead = i%3 == 0
		next.Deadline = now.Add(time.Duration(i) * time.Minute)
		s.save(s.a, session.Version{}, next)
		if i < 5 {
			over = append(over, next)
		} else {
			kept = append(kept, next)
		}
	}
	n, err := s.b.Sweep(s.ctx, now.Add(5*time.Minute))
	if err != nil || n != len(over) {
		s.Errorf("%d deleted, %v, want %d", n, err, len(over))
	}
	for _, x := range over {
		s.want(s.a, x.ID, nil)
	}
	for _, x := range kept {
		s.want(s.a, x.ID, x)
	}
	again := NewSession(over[0].ID, session.Version{}, 10) // named ids come back
	s.save(s.a, session.Version{}, again)
	s.want(s.b, again.ID, again)
}

// What was saved or extended beyond the time of a sweep is not deleted by it, however close
// they are.
func (s *suite) sweepBesideWriters() {
	limit := time.Now().Truncate(time.Millisecond).Add(time.Minute)
	stop := make(chan struct{})
	var sweeper, writers sync.WaitGroup
	sweeper.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				if _, err := s.b.Sweep(s.ctx, limit); err != nil {
					s.Error(err)
					return
				}
			}
		}
	})
	for i := range 4 {
		writers.Go(func() {
			for range 15 {
				over := NewSession(NewID(), session.Version{}, 10)
				over.Deadline = limit.Add(-time.Second)
				s.save(s.a, session.Version{}, over)
				if i%2 == 0 {
					next := NewSession(over.ID, over.Version, 10)
					if err := s.a.Save(s.ctx, backend.Change{Base: over.Version, Next: next}); err == nil {
						s.want(s.a, next.ID, next)
					} else if !errors.Is(err, backend.ErrConflict) {
						s.Error(err)
					}
					continue
				}
				later := limit.Add(time.Minute)
				if err := s.a.Extend(s.ctx, []backend.Deadline{{ID: over.ID, At: later}}); err != nil {
					s.Error(err)
				}
				if s.load(s.a, over.ID) != nil { // it was extended before it was swept
					over.Deadline = later
					s.want(s.a, over.ID, over)
				}
			}
		})
	}
	writers.Wait()
	close(stop)
	sweeper.Wait()
}

func (s *suite) contextEnds() {
	ctx, cancel := context.WithCancel(s.ctx)
	cancel()
	next := NewSession(NewID(), session.Version{}, 10)
	_, loading := s.a.Load(ctx, next.ID)
	_, listing := s.a.List(ctx, session.Filter{})
	_, sweeping := s.a.Sweep(ctx, next.Saved)
	for call, err := range map[string]error{
		"Load": loading, "List": listing, "Sweep": sweeping,
		"Save":   s.a.Save(ctx, backend.Change{Next: next}),
		"Extend": s.a.Extend(ctx, []backend.Deadline{{ID: next.ID, At: next.Deadline}}),
	} {
		if !errors.Is(err, context.Canceled) {
			s.Errorf("%s with a context that has ended: %v", call, err)
		}
	}
}
