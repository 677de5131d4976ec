package http2

import (
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// A panic in this package closes the whole connection: its streams share the queue of frames and the
// state of header compression, so half a header section would become a part of another request.

// locked runs f with the lock held, and releases the lock also if f panics.
func (m *mux) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// unlocked releases the caller's lock while f runs. It takes the lock again also if f panics: the
// caller's deferred Unlock would be a fatal error otherwise.
func (m *mux) unlocked(f func()) {
	m.mu.Unlock()
	defer m.mu.Lock()
	f()
}

// afterFunc returns a timer that runs f with the lock held. A panic in f closes the connection.
func (m *mux) afterFunc(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		defer contain.Panic(contain.HTTP2, func() { m.failLocked(contain.ErrPanic) })
		f()
	})
}

// abandonLocked closes the connection after a panic, and returns the error of its streams.
func (m *mux) abandonLocked() error {
	m.failLocked(contain.ErrPanic)
	return m.err
}

// abandon closes the connection after a panic in its reader. In an event loop it calls the handlers of
// the streams, since no further turn follows.
func (m *mux) abandon() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failLocked(contain.ErrPanic)
	if m.loop != nil {
		m.endTurnLocked()
	}
}
