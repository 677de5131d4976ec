package backendtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Memory keeps sessions in memory. Several members open it, each with a handle of its own.
type Memory struct {
	id [16]byte

	mu       sync.Mutex
	sessions map[session.ID]backend.Session
}

// NewMemory returns an empty store.
func NewMemory() *Memory {
	m := &Memory{sessions: map[session.ID]backend.Session{}}
	rand.Read(m.id[:])
	return m
}

// Open returns another handle of the store.
func (m *Memory) Open() *Handle { return &Handle{memory: m, changed: make(chan struct{})} }

// Fault is what happens to the calls of a handle.
type Fault int

// The faults of a handle.
const (
	None         Fault = iota
	Fail               // calls return backend.ErrUnavailable and change nothing
	Hang               // calls wait until the fault ends, and are then made, even if their context has ended
	LoseResponse       // calls are made, but return ErrLost
)

// ErrLost is returned by calls whose response was lost.
var ErrLost = errors.New("the response of the store was lost")

// Handle is one member's connection to a Memory. It implements backend.Store.
type Handle struct {
	memory *Memory

	mu      sync.Mutex
	fault   Fault
	changed chan struct{} // is closed when fault changes
}

// SetFault changes what happens to calls from now on, and to those that hang.
func (h *Handle) SetFault(f Fault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fault = f
	close(h.changed)
	h.changed = make(chan struct{})
}

func (h *Handle) current() (Fault, <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.fault, h.changed
}

// call makes a call to the store with the fault that the handle has. The goroutine of a call that
// hangs ends when the fault does.
func call[T any](ctx context.Context, h *Handle, f func(map[session.ID]backend.Session) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	locked := func() (r result) {
		h.memory.mu.Lock()
		defer h.memory.mu.Unlock()
		r.value, r.err = f(h.memory.sessions)
		return r
	}
	var none T
	if err := ctx.Err(); err != nil {
		return none, errors.Join(backend.ErrUnavailable, err)
	}
	switch fault, changed := h.current(); fault {
	case Fail:
		return none, backend.ErrUnavailable
	case LoseResponse:
		locked()
		return none, ErrLost
	case Hang:
		done := make(chan result, 1)
		go func() {
			for fault == Hang {
				<-changed
				fault, changed = h.current()
			}
			done <- locked()
		}()
		select {
		case r := <-done:
			return r.value, r.err
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
	r := locked()
	return r.value, r.err
}

// ID implements backend.Store.
func (h *Handle) ID() [16]byte { return h.memory.id }

// Load implements backend.Store.
func (h *Handle) Load(ctx context.Context, id session.ID) (*backend.Session, error) {
	return call(ctx, h, func(all map[session.ID]backend.Session) (*backend.Session, error) {
		s, ok := all[id]
		if !ok {
			return nil, nil
		}
		s.Data = slices.Clone(s.Data)
		return &s, nil
	})
}

// Save implements backend.Store.
func (h *Handle) Save(ctx context.Context, changes ...backend.Change) error {
	next := make([]backend.Session, len(changes)) // as the store keeps it
	for i, c := range changes {
		next[i] = *c.Next
		next[i].Data = slices.Clone(c.Next.Data)
		next[i].Saved, next[i].Deadline = c.Next.Saved.Truncate(time.Millisecond), c.Next.Deadline.Truncate(time.Millisecond)
	}
	changes = slices.Clone(changes)
	_, err := call(ctx, h, func(all map[session.ID]backend.Session) (struct{}, error) {
		for i, c := range changes {
			if old := all[next[i].ID]; old.Version != c.Base || !c.BaseDeadline.IsZero() && !old.Deadline.Equal(c.BaseDeadline) {
				return struct{}{}, backend.ErrConflict
			}
		}
		for _, s := range next {
			all[s.ID] = s
		}
		return struct{}{}, nil
	})
	return err
}

// Extend implements backend.Store.
func (h *Handle) Extend(ctx context.Context, deadlines []backend.Deadline) error {
	deadlines = slices.Clone(deadlines)
	_, err := call(ctx, h, func(all map[session.ID]backend.Session) (struct{}, error) {
		for _, d := range deadlines {
			if s, ok := all[d.ID]; ok && d.At.After(s.Deadline) {
				s.Deadline = d.At.Truncate(time.Millisecond)
				all[d.ID] = s
			}
		}
		return struct{}{}, nil
	})
	return err
}

// List implements backend.Store.
func (h *Handle) List(ctx context.Context, f session.Filter) ([]backend.Session, error) {
	return call(ctx, h, func(all map[session.ID]backend.Session) (list []backend.Session, _ error) {
		for id, s := range all {
			if s.Dead || !s.Deadline.After(f.Now.Add(-f.Overdue)) || !strings.HasPrefix(string(id), f.Prefix) || string(id) <= f.After ||
				f.Group != "" && f.Group != s.Group || f.Principal != "" && f.Principal != s.Principal {
				continue
			}
			s.Data = nil
			list = append(list, s)
		}
		slices.SortFunc(list, func(a, b backend.Session) int { return cmp.Compare(a.ID, b.ID) })
		if f.Limit > 0 && len(list) > f.Limit {
			list = list[:f.Limit]
		}
		return list, nil
	})
}

// Sweep implements backend.Store.
func (h *Handle) Sweep(ctx context.Context, before time.Time) (int, error) {
	return call(ctx, h, func(all map[session.ID]backend.Session) (n int, _ error) {
		for id, s := range all {
			if s.Deadline.Before(before) {
				delete(all, id)
				n++
			}
		}
		return n, nil
	})
}

// Close implements backend.Store.
func (h *Handle) Close() error { return nil }
