package netloop

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/sync/errgroup"
)

// maxLoops is the maximum number of loops by default. One loop carries more than the
// session engine can handle.
const maxLoops = 4

// Pool distributes connections among loops. It creates them for the first connection: in
// the fake time of tests, a goroutine that waits for a socket would stop the clock.
type Pool struct {
	o Options

	mu     sync.Mutex // guards all below
	loops  []*Loop
	next   int
	run    errgroup.Group
	cancel context.CancelFunc
	closed bool
}

// NewPool returns a pool whose loops have these options.
func NewPool(o Options) *Pool {
	if o.Loops <= 0 {
		o.Loops = max(1, min(maxLoops, runtime.GOMAXPROCS(0)/2))
	}
	return &Pool{o: o}
}

// Next returns the loop for the next connection. It returns ErrUnsupported on systems
// without loops, and ErrClosed after Close.
func (p *Pool) Next() (*Loop, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	if p.loops == nil {
		if err := p.start(); err != nil {
			return nil, err
		}
	}
	p.next++
	return p.loops[p.next%len(p.loops)], nil
}

func (p *Pool) start() error {
	var loops []*Loop
	for range p.o.Loops {
		l, err := New(p.o)
		if err != nil {
			for _, l := range loops {
				l.Close()
			}
			return err
		}
		loops = append(loops, l)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.loops, p.cancel = loops, cancel
	for _, l := range loops {
		p.run.Go(func() error {
			err := l.Run(ctx)
			if err != nil && p.o.Failed != nil {
				p.o.Failed(err)
			}
			return err
		})
	}
	return nil
}

// Close ends the loops. The connections stay open: their handlers own them.
func (p *Pool) Close() error {
	p.mu.Lock()
	p.closed = true
	if p.cancel != nil {
		p.cancel()
	}
	p.mu.Unlock()
	return p.run.Wait()
}
