package login

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const hashPatience = 5 * time.Second

// ErrBusy means that too many passwords wait to be checked.
var ErrBusy = errors.New("too many passwords wait to be checked")

// Hashers bounds the hashes that are computed at once, so that guesses leave CPU time for other requests.
// Clients take turns: each has one hash in the common queue at most, and its others wait behind that one.
type Hashers struct {
	all *semaphore.Weighted

	mu      sync.Mutex // guards clients, and their counts
	clients map[netip.Addr]*clientQueue
}

type clientQueue struct {
	turn     *semaphore.Weighted
	requests int
}

// NewHashers returns Hashers for half of the CPUs.
func NewHashers() *Hashers {
	return &Hashers{all: semaphore.NewWeighted(int64(max(1, runtime.GOMAXPROCS(0)/2))), clients: map[netip.Addr]*clientQueue{}}
}

// run calls hash when it is the client's turn, or returns ErrBusy.
func (h *Hashers) run(client netip.Addr, hash func()) error {
	ctx, cancel := context.WithTimeout(context.Background(), hashPatience)
	defer cancel()
	own := h.enter(client)
	defer h.leave(client, own)
	if own.turn.Acquire(ctx, 1) != nil {
		return ErrBusy
	}
	defer own.turn.Release(1)
	if h.all.Acquire(ctx, 1) != nil {
		return ErrBusy
	}
	defer h.all.Release(1)
	hash()
	return nil
}

func (h *Hashers) enter(client netip.Addr) *clientQueue {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.clients[client] == nil {
		h.clients[client] = &clientQueue{turn: semaphore.NewWeighted(1)}
	}
	h.clients[client].requests++
	return h.clients[client]
}

func (h *Hashers) leave(client netip.Addr, q *clientQueue) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if q.requests--; q.requests == 0 {
		delete(h.clients, client)
	}
}
