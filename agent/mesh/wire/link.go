package wire

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/beat"
)

var (
	errIdle   = errors.New("connection idle")
	errNoPong = errors.New("no response to a ping")
)

// link is an established connection seen from the end that dialled it.
type link struct {
	conn    *sealedConn
	out     *outbox
	max     int           // largest frame accepted
	ping    time.Duration // between a response and the next ping
	timeout time.Duration // for the response to a ping
	write   time.Duration // for a write to make progress
	idle    time.Duration // without use, before the link ends itself
	silent  func()        // called while a ping is overdue, if the link stays; may be nil
	busy    func() bool   // in use although nothing is sent; may be nil
	frame   func(kind byte, payload []byte) error
}

// run serves the link until it breaks, ctx ends, or it was idle; then the
// outbox is retired. It closes the connection and returns why, after its
// goroutines have ended.
func (l *link) run(ctx context.Context) error {
	var (
		stop  atomic.Bool
		heard atomic.Bool // something came since the last ping was queued
		ended = make(chan error, 2)
	)
	w := newWriter(l.conn, l.write)
	go func() { ended <- w.run(l.out, &stop) }()
	go func() { ended <- l.read(&heard) }()

	running, err := l.supervise(ctx, &heard, ended)
	l.conn.Close()
	stop.Store(true)
	l.out.signal()
	for ; running > 0; running-- {
		<-ended
	}
	l.out.detach()
	return err
}

// supervise returns when the link must end, with how many of its goroutines
// still run.
func (l *link) supervise(ctx context.Context, heard *atomic.Bool, ended <-chan error) (running int, err error) {
	tick := time.NewTimer(beat.Next(l.ping))
	defer tick.Stop()
	waiting := false                             // for the response to a ping
	pushes, quiet := uint64(0), time.Duration(0) // what came before the connection counts, too
	looked := time.Now()
	for {
		select {
		case <-ctx.Done():
			return 2, ctx.Err()
		case err := <-ended:
			return 1, err
		case <-tick.C:
			tick.Reset(beat.Next(l.ping))
		}
		before, now := looked, time.Now()
		looked = now
		if waiting && !heard.Load() {
			switch sent := l.out.pingSent(); {
			case !l.isDead(sent, before, now):
			case now.Sub(sent) >= patienceFactor*l.timeout || !isAcknowledged(l.conn.NetConn()):
				return 2, errNoPong
			case l.silent != nil: // its machine has all data, so a new connection would only add to its work
				l.silent()
			}
			continue
		}
		n := l.out.count()
		if n == pushes && (l.busy == nil || !l.busy()) {
			if quiet += l.ping; quiet >= l.idle && l.out.retire(n) {
				return 2, errIdle
			}
			waiting = false // nothing was sent that could be lost
			continue
		}
		quiet = 0
		heard.Store(false)
		waiting = l.out.push(kindPing, nil, nil, true) == nil
		if waiting {
			n++
		}
		pushes = n
	}
}

// isDead reports whether a ping has waited too long for its response. If this agent checks
// later than planned, it was delayed itself, and may not have read the response yet.
func (l *link) isDead(sent, looked, now time.Time) bool {
	return !sent.IsZero() && now.Sub(sent) >= l.timeout && now.Sub(looked) < 2*l.ping
}

func (l *link) read(heard *atomic.Bool) error {
	return newFrameReader(l.conn, l.max).each(func(kind byte, payload []byte) error {
		heard.Store(true) // any frame proves that the other side lives
		if kind == kindPing {
			return nil
		}
		return l.frame(kind, payload)
	})
}
