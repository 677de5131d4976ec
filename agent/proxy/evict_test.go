package proxy

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// pausingListener pauses the goroutine of its first connection at one step, until that connection is interrupted.
type pausingListener struct {
	net.Listener
	first  sync.Once
	step   string
	paused chan struct{}
}

const (
	beforeIdleTimeout = "before it sets the idle timeout"
	afterNextRequest  = "after it has read the next request"
	longIdleTimeout   = 24 * time.Hour
)

func (l *pausingListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	l.first.Do(func() {
		interrupted := make(chan struct{})
		nc = &pausingConn{Conn: nc, step: l.step, onInterrupt: sync.OnceFunc(func() { close(interrupted) }), pause: sync.OnceFunc(func() {
			close(l.paused)
			select {
			case <-interrupted:
			case <-time.After(eventTimeout):
			}
		})}
	})
	return nc, err
}

type pausingConn struct {
	net.Conn
	step               string
	pause, onInterrupt func()
}

func (c *pausingConn) SetReadDeadline(at time.Time) error {
	switch {
	case !at.IsZero() && time.Until(at) < 0:
		defer c.onInterrupt()
	case c.step == beforeIdleTimeout && time.Until(at) > longIdleTimeout/2:
		c.pause()
	}
	return c.Conn.SetReadDeadline(at)
}

func (c *pausingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.step == afterNextRequest && strings.HasPrefix(string(b[:n]), "GET /next ") {
		c.pause()
	}
	return n, err
}

// oneConnection is the setup of a proxy that allows each client one connection.
func oneConnection(t *testing.T, loops int) setup {
	t.Helper()
	return setup{
		loops: loops, apps: []balance.Info{instanceOf(limitApp(t), "m1")},
		cfg: configWith(func(c *route.Config) { c.Limits.ConnectionsPerClient, c.Timeouts.Idle = 1, longIdleTimeout }),
	}
}

func TestEvict_endsTheConnectionWhateverItsGoroutineDoes(t *testing.T) {
	t.Parallel()
	for _, step := range []string{beforeIdleTimeout, afterNextRequest} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			s := oneConnection(t, -1)
			ln := &pausingListener{Listener: listen(t), step: step, paused: make(chan struct{})}
			r := serveRigOn(t, newProxy(t, &s), ln)
			nc, old := r.send(t, plainGet)
			read(t, old, "GET")
			if step == afterNextRequest {
				if _, err := io.WriteString(nc, "GET /next HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
					t.Fatal(err)
				}
			}
			select {
			case <-ln.paused:
			case <-time.After(eventTimeout):
				t.Fatal("the connection did not reach this step")
			}

			_, br := r.send(t, plainGet)
			read(t, br, "GET")

			if step == afterNextRequest {
				if resp, body := read(t, old, "GET"); body != "ok" || !resp.Close {
					t.Errorf("the last response has the body %q, and announces the end: %v", body, resp.Close)
				}
			}
			if _, err := old.ReadByte(); err != io.EOF {
				t.Errorf("the connection that has made room: %v", err)
			}
		})
	}
}

// After a request that a loop cannot carry, a connection keeps its goroutine for a moment.
func TestEvict_keepsTheConnectionFromReturningToItsLoop(t *testing.T) {
	t.Parallel()
	r := startRig(t, oneConnection(t, 1))
	_, old := r.send(t, "GET / HTTP/1.0\r\nHost: x\r\nConnection: keep-alive\r\n\r\n")
	read(t, old, "GET")
	eventually(t, "a second connection", func() bool { // it is refused until the first counts as idle
		nc, err := net.Dial("tcp", r.addr)
		if err != nil {
			return false
		}
		t.Cleanup(func() { _ = nc.Close() })
		if _, err = io.WriteString(nc, plainGet); err == nil {
			_, err = nc.Read(make([]byte, 1))
		}
		return err == nil
	})
	if _, err := old.ReadByte(); err != io.EOF {
		t.Errorf("the connection that has made room: %v", err)
	}
}
