package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
)

// Carrier is a connection of its own to another engine's Receive.
type Carrier interface {
	// Carry returns when the receiver has handled the payload.
	Carry(payload []byte) error
	Close() error
}

const (
	maxParcels  = 64 // that wait for one route
	parcelAge   = 10 * time.Second
	carrierIdle = time.Second
)

// parcels sends the messages that would delay the others on their connection, or the steps while they are encoded.
// Like the network, it may drop and reorder them. It drops one that repeats another which has not arrived yet.
type parcels struct {
	dial       func(context.Context, *ring.Member) (Carrier, error) // nil: there are no parcels
	background *background

	mu     sync.Mutex // guards routes and their queues
	routes map[routeKey]*route
}

// parcel is a message that is not encoded yet.
type parcel struct {
	head     []byte // of the payload
	msg      message.Message
	identity message.Identity
	now      int64 // for message.Append
	size     int
	queuedAt time.Time
}

// routeKey names the way to a process. Catch-up has its own, so that writes do not wait behind it.
type routeKey struct {
	to   ring.Incarnation
	bulk bool
}

type route struct {
	queue []*parcel // the first one may be on its way
	wake  chan struct{}
}

// isOnItsWay reports whether an equal message has not arrived yet.
func (p *parcels) isOnItsWay(key routeKey, x message.Identity) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.routes[key]
	return r != nil && slices.ContainsFunc(r.queue, func(y *parcel) bool { return y.identity == x })
}

// send queues a parcel. It never blocks.
func (p *parcels) send(to *ring.Member, bulk bool, x *parcel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := routeKey{to.Incarnation(), bulk}
	r := p.routes[key]
	if r == nil {
		r = &route{wake: make(chan struct{}, 1)}
		p.routes[key] = r
		p.background.start(func(ctx context.Context) { p.run(ctx, to, key, r) })
	}
	copied := 0
	for _, y := range r.queue {
		if y.identity == x.identity {
			return
		}
		if _, ok := y.msg.(*message.Forward); ok {
			copied += y.size
		}
	}
	if len(r.queue) < maxParcels && int64(copied) < membudget.LargeRequests.Bytes() { // only requests count: the others share memory with records
		x.queuedAt, r.queue = time.Now(), append(r.queue, x)
		watch.Notify(r.wake)
	}
}

// run sends a route's parcels until it is idle or its connection fails.
func (p *parcels) run(ctx context.Context, to *ring.Member, key routeKey, r *route) {
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.routes[key] == r {
			delete(p.routes, key)
		}
	}()
	carrier, err := p.dial(ctx, to)
	if err != nil {
		return // the transport reports members that cannot be reached
	}
	defer func() { _ = carrier.Close() }() // each parcel has had its outcome
	for x := p.next(ctx, key, r); x != nil; x = p.next(ctx, key, r) {
		if time.Since(x.queuedAt) < parcelAge && carrier.Carry(message.Append(slices.Grow(x.head, x.size+x.size/8), x.msg, x.now)) != nil {
			return
		}
		p.mu.Lock()
		r.queue = slices.Delete(r.queue, 0, 1)
		p.mu.Unlock()
	}
}

// next returns the first parcel of a route. If none comes for a while, it removes the route and returns nil.
func (p *parcels) next(ctx context.Context, key routeKey, r *route) (x *parcel) {
	for idle := false; ; {
		p.mu.Lock()
		if len(r.queue) > 0 {
			x = r.queue[0]
		} else if idle {
			delete(p.routes, key)
		}
		p.mu.Unlock()
		if x != nil || idle {
			return x
		}
		select {
		case <-r.wake:
		case <-time.After(carrierIdle):
			idle = true
		case <-ctx.Done():
			return nil
		}
	}
}
