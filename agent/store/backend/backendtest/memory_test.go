package backendtest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
)

func TestMemory(t *testing.T) {
	t.Parallel()
	m := NewMemory()
	Run(t, func(*testing.T) backend.Store { return m.Open() })
}

func TestMemory_faults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewMemory()
		h, other := m.Open(), m.Open()
		has := func(s *backend.Session) bool {
			got, err := other.Load(t.Context(), s.ID)
			return err == nil && equal(got, s)
		}
		one := NewSession(NewID(), backend.Session{}.Version, 10)

		h.SetFault(Fail)
		if err := h.Save(t.Context(), backend.Change{Next: one}); !errors.Is(err, backend.ErrUnavailable) || has(one) {
			t.Errorf("Fail: %v, saved: %v", err, has(one))
		}
		h.SetFault(LoseResponse)
		if err := h.Save(t.Context(), backend.Change{Next: one}); !errors.Is(err, ErrLost) || !has(one) {
			t.Errorf("LoseResponse: %v, saved: %v", err, has(one))
		}
		h.SetFault(Hang)
		late := NewSession(NewID(), backend.Session{}.Version, 10)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := h.Save(ctx, backend.Change{Next: late}); !errors.Is(err, context.DeadlineExceeded) || has(late) {
			t.Errorf("Hang: %v, saved: %v", err, has(late))
		}
		h.SetFault(None)
		if synctest.Wait(); !has(late) {
			t.Error("the call that hung was not made later")
		}
	})
}
