package dispatch

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Time limits of a connection, and how large a request's head may be.
const (
	headTime     = 10 * time.Second
	idleTime     = 2 * time.Minute
	sendTime     = time.Minute // for a response that the client reads slowly
	shutdownTime = 5 * time.Second
	maxHead      = 64 << 10
)

// Operations handles requests without blocking.
type Operations interface {
	// Start begins to handle a request. It reports false, and does nothing, if the
	// request is not an operation. Head and body are valid until Start returns.
	// The response is passed to c.Reply, before Start returns or later.
	Start(c *Conn, head *http1.Request, body []byte) bool
	// Flush sends what started operations have left in buffers.
	Flush()
	// MaxBody returns how large the body of an operation may be.
	MaxBody() int
}

// Options makes a Dispatcher.
type Options struct {
	Log        hclog.Logger
	Handler    http.Handler  // of requests that net/http carries
	Operations Operations    // nil: all requests are for net/http
	Loops      *netloop.Pool // nil: connections have goroutines
}

// Dispatcher serves the connections of all listeners.
type Dispatcher struct {
	o     Options
	http  *http.Server
	queue *queue // of connections for net/http
	limit int    // of connections, without those over the unix socket; 0: none

	dates   http1.DateCache
	second  atomic.Int64 // Unix time of the last sweep
	aborted atomic.Bool  // no response is waited for any more
	memory  atomic.Int64 // of all counted buffers, see memory.go

	// A connection marks itself busy and then reads stopping; stop sets stopping
	// and then looks for idle connections. So no request that has begun is lost.
	stopping atomic.Bool

	mu      sync.Mutex // guards all below, and what is added to conns
	open    map[connection]struct{}
	limited int // how many of open count for the limit
	conns   sync.WaitGroup
}

// connection is one that a loop or net/http serves.
type connection interface {
	// reserve makes an idle connection busy, so that it can be closed. It reports
	// false if a request is under way.
	reserve() bool
	close()
	isLimited() bool
	buffer() *atomic.Int64 // the counted size of the buffer with what was received
}

// MaxConnections returns how many clients a Dispatcher serves at once.
func MaxConnections() int { return membudget.Connections(descriptors.API(), 128<<10) }

// New returns a Dispatcher that accepts nothing until Run.
func New(o Options) *Dispatcher {
	d := &Dispatcher{
		o:     o,
		queue: &queue{conns: make(chan *httpConn), closed: make(chan struct{})},
		limit: MaxConnections(),
		open:  make(map[connection]struct{}),
		http: &http.Server{
			Handler:                      markResponses(o.Handler),
			DisableGeneralOptionsHandler: true, // OPTIONS * is answered like any unknown path
			ReadHeaderTimeout:            headTime,
			IdleTimeout:                  idleTime,
			MaxHeaderBytes:               maxHead,
			ConnState:                    onState,
			ConnContext:                  withConn,
			ErrorLog:                     o.Log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
		},
	}
	d.second.Store(time.Now().Unix())
	return d
}

// Run serves the listeners until ctx ends, and then gives requests that have begun
// a few seconds to end. It closes the listeners.
func (d *Dispatcher) Run(ctx context.Context, listeners ...net.Listener) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, l := range listeners {
		group.Go(func() error { return d.accept(l) })
	}
	group.Go(func() error {
		if err := d.http.Serve(d.queue); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	group.Go(func() error { return d.sweepUntil(ctx) })
	group.Go(func() error {
		<-ctx.Done()
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTime)
		defer cancel()
		return d.stop(bounded, listeners)
	})
	return group.Wait()
}

// accept serves connections until the listener is closed.
func (d *Dispatcher) accept(l net.Listener) error {
	var pause time.Duration
	var full throttle.Log
	for {
		nc, err := l.Accept()
		if err == nil {
			pause = 0
			if !fromSocket(nc) && !d.hasRoom() {
				nc.Close()
				if full.Allow() {
					d.o.Log.Warn("connection refused: the API has reached its limit and no connection is idle", "limit", d.limit)
				}
			} else if d.o.Operations == nil || fromSocket(nc) {
				d.handOver(nc, nil)
			} else if !d.serveInLoop(nc) {
				d.serveInGoroutine(nc)
			}
			continue
		}
		var temporary interface{ Temporary() bool }
		if !errors.As(err, &temporary) || !temporary.Temporary() {
			if d.stopping.Load() {
				return nil
			}
			return err
		}
		// Usually the process has no free file descriptor. That passes.
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		d.o.Log.Debug("accept failed, will retry", "error", err)
		select {
		case <-time.After(pause):
		case <-d.queue.closed:
		}
	}
}

// fromSocket reports whether a connection came over the unix socket. Only
// operators can open that, so it does not count for the limit.
func fromSocket(nc net.Conn) bool {
	_, ok := nc.LocalAddr().(*net.UnixAddr)
	return ok
}

// hasRoom reports whether one more connection is allowed. At the limit it closes an
// idle one.
func (d *Dispatcher) hasRoom() bool {
	d.mu.Lock()
	if d.limit == 0 || d.limited < d.limit {
		d.mu.Unlock()
		return true
	}
	var idle connection
	for c := range d.open {
		if c.isLimited() && c.reserve() {
			idle = c
			break
		}
	}
	d.mu.Unlock()
	if idle != nil {
		idle.close()
	}
	return idle != nil
}

// add registers a connection. It reports false once the dispatcher is stopping.
func (d *Dispatcher) add(c connection) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopping.Load() {
		return false
	}
	d.open[c] = struct{}{}
	if c.isLimited() {
		d.limited++
	}
	if _, ok := c.(*Conn); ok {
		d.conns.Add(1)
	}
	return true
}

func (d *Dispatcher) remove(c connection) {
	d.count(c.buffer(), 0)
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.open[c]; ok && c.isLimited() {
		d.limited--
	}
	delete(d.open, c)
}

// all returns the open connections.
func (d *Dispatcher) all() []connection {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := make([]connection, 0, len(d.open))
	for c := range d.open {
		out = append(out, c)
	}
	return out
}

// stop closes the listeners and the idle connections, waits for requests that have
// begun until ctx ends, and then closes their connections too.
func (d *Dispatcher) stop(ctx context.Context, listeners []net.Listener) error {
	d.mu.Lock()
	d.stopping.Store(true)
	d.mu.Unlock()
	for _, l := range listeners {
		l.Close()
	}
	for _, c := range d.all() {
		if c.reserve() {
			c.close()
		}
	}
	ended := make(chan struct{})
	go func() {
		d.conns.Wait()
		close(ended)
	}()
	err := d.http.Shutdown(ctx)
	select {
	case <-ended:
	case <-ctx.Done():
	}
	if err != nil {
		err = d.http.Close()
	}
	d.aborted.Store(true)
	for _, c := range d.all() {
		if c, ok := c.(*Conn); ok {
			c.abandon()
		}
	}
	<-ended
	return err
}
