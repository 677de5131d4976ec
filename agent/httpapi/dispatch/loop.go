package dispatch

import (
	"context"
	"net"
	"time"

	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// sweepEvery is how often the time limits of connections in loops are checked.
const sweepEvery = time.Second

// serveInLoop moves a TCP connection to an event loop. It reports false, and leaves
// the connection as it is, if there are no loops for it.
func (d *Dispatcher) serveInLoop(nc net.Conn) bool {
	if _, ok := nc.(*net.TCPConn); !ok || d.o.Loops == nil {
		return false
	}
	l, err := d.o.Loops.NextPriority()
	if err != nil {
		return false
	}
	fd, ok := netloop.Detach(nc)
	if !ok {
		return false
	}
	c := &Conn{d: d, loop: l, fd: fd, socketEmpty: true}
	c.since.Store(time.Now().Unix())
	c.state.Store(busy) // until it knows its place in the loop
	c.responded.Store(true)
	if !d.add(c) {
		netloop.Close(fd)
		return true
	}
	if c.place, err = l.AddPriority(fd, c); err != nil {
		c.handOver()
		return true
	}
	c.resume()
	return true
}

// sweepUntil checks the time limits of connections in loops until ctx ends.
func (d *Dispatcher) sweepUntil(ctx context.Context) error {
	if d.o.Loops == nil {
		return nil
	}
	t := time.NewTimer(beat.Next(sweepEvery))
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-t.C:
			t.Reset(beat.Next(sweepEvery))
			d.sweep(now)
		}
	}
}

func (d *Dispatcher) sweep(now time.Time) {
	d.second.Store(now.Unix())
	for _, c := range d.all() {
		if c, ok := c.(*Conn); ok {
			c.expire(now)
		}
	}
}

// expire ends the connection if its client was silent or did not read for too long.
// A request that arrives slowly is handed over to net/http, which has time limits for
// it.
func (c *Conn) expire(now time.Time) {
	if c.nc != nil {
		return // it has deadlines
	}
	silent := now.Sub(time.Unix(c.since.Load(), 0))
	if silent < headTime || !c.interrupt() {
		return
	}
	switch {
	case len(c.remainder) > 0 && silent >= sendTime, len(c.remainder) == 0 && c.r == c.w && silent >= idleTime:
		c.close()
	case len(c.remainder) == 0 && c.r < c.w:
		c.handOver()
	default:
		c.resume()
	}
}
