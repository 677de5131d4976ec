package machines

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Front is the address for browsers. It forwards connections to the first agent that
// serves, like a virtual address or a load balancer. Cookies belong to one host name, so
// browsers need one address that does not depend on a single agent.
type Front struct {
	listener net.Listener
	targets  []*target

	mu    sync.Mutex // guards conns
	conns map[net.Conn]struct{}
	done  sync.WaitGroup // all connections
}

// target is one agent.
type target struct {
	proxy   string                     // host:port
	probe   func(context.Context) bool // returns whether the agent reports that it serves
	serving atomic.Bool                // the last result
}

const (
	dialTimeout   = time.Second
	probeInterval = 250 * time.Millisecond
	probeTimeout  = time.Second
)

// listenFront opens the front address: the proxy's default port of 127.0.0.1, or a free one.
func listenFront(targets []*target) (*Front, error) {
	l, err := net.Listen("tcp", "127.0.0.1:8780")
	if err != nil {
		if l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, fmt.Errorf("open the front address: %w", err)
		}
	}
	return &Front{listener: l, targets: targets, conns: map[net.Conn]struct{}{}}, nil
}

// URL returns the address to open.
func (f *Front) URL() string { return "http://" + f.listener.Addr().String() + "/" }

// Address returns host:port.
func (f *Front) Address() string { return f.listener.Addr().String() }

// Serving returns the first machine whose agent reports that it serves.
func (f *Front) Serving() (machine int, ok bool) {
	machine = slices.IndexFunc(f.targets, func(t *target) bool { return t.serving.Load() })
	return machine, machine >= 0
}

// Run forwards connections until ctx ends.
func (f *Front) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(ctx, func() { f.listener.Close() })
	defer stop()
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	for _, t := range f.targets {
		probes.Go(func() { t.watch(ctx) })
	}
	defer f.closeAll()
	for {
		c, err := f.listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return nil
			}
			var temporary net.Error
			if errors.As(err, &temporary) {
				select {
				case <-ctx.Done():
				case <-time.After(10 * time.Millisecond):
				}
				continue
			}
			return fmt.Errorf("accept on the front address: %w", err)
		}
		f.done.Go(func() { f.serve(ctx, c) })
	}
}

func (f *Front) serve(ctx context.Context, client net.Conn) {
	defer f.close(client)
	f.add(client)
	agent := f.dial(ctx)
	if agent == nil {
		const text = "No agent of the demo is up.\n"
		_, _ = fmt.Fprintf(client, "HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(text), text)
		return
	}
	defer f.close(agent)
	f.add(agent)
	var both sync.WaitGroup
	both.Go(func() { forward(agent, client) })
	forward(client, agent)
	both.Wait()
}

// forward copies one direction. An error closes both connections; at a normal end the other
// direction continues.
func forward(to, from net.Conn) {
	if _, err := io.Copy(to, from); err != nil {
		to.Close()
		from.Close()
		return
	}
	if half, ok := to.(*net.TCPConn); !ok || half.CloseWrite() != nil {
		to.Close()
	}
}

// dial connects to the first agent that reports that it serves, otherwise to the first
// that accepts connections.
func (f *Front) dial(ctx context.Context) net.Conn {
	dialer := net.Dialer{Timeout: dialTimeout}
	for _, serving := range []bool{true, false} {
		for _, t := range f.targets {
			if t.serving.Load() != serving {
				continue
			}
			if c, err := dialer.DialContext(ctx, "tcp", t.proxy); err == nil {
				return c
			}
			t.serving.Store(false)
		}
	}
	return nil
}

// watch probes the agent until ctx ends.
func (t *target) watch(ctx context.Context) {
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	for {
		probing, cancel := context.WithTimeout(ctx, probeTimeout)
		t.serving.Store(t.probe(probing))
		cancel()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (f *Front) add(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conns[c] = struct{}{}
}

func (f *Front) close(c net.Conn) {
	c.Close()
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.conns, c)
}

// closeAll closes all connections and waits for their goroutines. Their context ends
// those that are still connecting.
func (f *Front) closeAll() {
	ended := make(chan struct{})
	go func() { f.done.Wait(); close(ended) }()
	for {
		f.mu.Lock()
		for c := range f.conns {
			c.Close()
		}
		f.mu.Unlock()
		select {
		case <-ended:
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}
