package wire

import (
	"context"
	"sync"
	"time"
)

// A handshake costs as much CPU time as thousands of messages. If agents that are short of it gave up each handshake
// and began the next, none would ever finish.
const (
	// maxHandshakes is how many an agent begins at a time. One counts for handshakeTurn at most, so that members which
	// do not respond keep no others waiting.
	maxHandshakes = 4
	handshakeTurn = 250 * time.Millisecond
	// patienceFactor is how many times the usual timeout an agent waits for a member that is only slow.
	patienceFactor = 5
)

// handshakes paces those that this agent begins.
type handshakes struct {
	turns chan struct{}

	mu   sync.Mutex
	slow map[string]bool // the addresses at which the last one has timed out
}

func newHandshakes() *handshakes {
	return &handshakes{turns: make(chan struct{}, maxHandshakes), slow: map[string]bool{}}
}

// awaitTurn waits until a handshake may begin. The caller calls done when that is over.
func (h *handshakes) awaitTurn(ctx context.Context) (done func(), err error) {
	select {
	case h.turns <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	leave := sync.OnceFunc(func() { <-h.turns })
	limit := time.AfterFunc(handshakeTurn, leave)
	return func() {
		limit.Stop()
		leave()
	}, nil
}

// timeout returns how long a handshake with an address may take.
func (h *handshakes) timeout(addr string, usual time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.slow[addr] {
		return patienceFactor * usual
	}
	return usual
}

// note takes whether a handshake with an address has timed out.
func (h *handshakes) note(addr string, timedOut bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.slow) >= maxEndings {
		clear(h.slow)
	}
	if h.slow[addr] = true; !timedOut {
		delete(h.slow, addr)
	}
}
