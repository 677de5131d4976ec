package netloop

import "time"

// After a piece of work of more than longPiece, the loops get half of that time, up to maxPause. A write of a
// session takes up to three rounds, and should not wait for an RSA signature before each of them.
const (
	longPiece = 2 * timeSlice
	maxPause  = 5 * timeSlice
)

// Pacer keeps goroutines with one kind of costly work, such as TLS handshakes, from delaying the loops.
//
// Go looks at the network only when a CPU has no goroutine to run, or every 10 ms, and a loop that it
// wakes then waits behind all goroutines that can run. A Pacer keeps that queue short: its goroutines go
// on one by one, in the order of their arrival, and after each slice they wait for a round of a loop.
// They can still use all CPUs, and hold nothing while they wait for a connection.
type Pacer struct {
	pool *Pool
	door chan struct{} // a lock that keeps the order; it guards the rest

	round chan struct{}
	ends  time.Time // of the present slice
}

// NewPacer returns a Pacer for the loops of p. That of a nil pool is nil, and never waits.
func (p *Pool) NewPacer() *Pacer {
	if p == nil {
		return nil
	}
	return &Pacer{pool: p, door: make(chan struct{}, 1), round: make(chan struct{}, 1)}
}

// Wait has to be called before each piece of work. It BLOCKS, so a loop must not call it, nor a
// goroutine with a lock that a handler takes.
func (p *Pacer) Wait() {
	if p == nil {
		return
	}
	hasQueued := len(p.door) > 0
	p.door <- struct{}{}
	defer func() { <-p.door }()
	late := time.Since(p.ends)
	if late < 0 {
		return
	}
	if hasQueued && late > longPiece { // no CPU was free for that long
		time.Sleep(min(late/2, maxPause))
	}
	if l := p.pool.first(); l != nil {
		l.awaitRound(p.round)
	}
	p.ends = time.Now().Add(timeSlice)
}
