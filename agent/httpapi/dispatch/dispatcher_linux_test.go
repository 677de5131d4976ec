package dispatch

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// The number of connections is limited. Idle ones are closed for new ones, whatever carries
// them. Connections with a request are not.
func TestDispatcher_connectionsAreLimited(t *testing.T) {
	t.Parallel()
	inBoth(t, func(t *testing.T, prepare func(*Dispatcher)) {
		const limit = 4
		s := newSite(t, &operations{}, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }, prepare, func(d *Dispatcher) { d.limit = limit })
		ask := func(l net.Listener, text string) error {
			c := dial(t, l)
			io.WriteString(c, text)
			resp, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err == nil {
				resp.Body.Close()
			}
			return err
		}
		operation, other := get(prefix), get("/other")
		for i, text := range slices.Repeat([]string{operation, other}, 2*limit) {
			waitFor(t, "idle connection", func() bool { // of a handler, after its response
				return !slices.ContainsFunc(s.all(), func(c connection) bool { h, ok := c.(*httpConn); return ok && !h.idle.Load() })
			})
			if err := ask(s.listener, text); err != nil {
				t.Fatalf("connection %d: %v", i, err)
			}
		}
		for range limit { // each request waits for the rest of its body
			waitFor(t, "room for a request", func() bool { // a connection becomes idle only after its response
				c := dial(t, s.listener)
				_, _ = io.WriteString(c, "PUT /other HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n{")
				_, err := c.Read(make([]byte, 1))
				return err == nil
			})
		}
		if err := ask(s.listener, operation); err == nil {
			t.Error("one connection too many was served")
		}
		// The unix socket is always served, and its connections do not count.
		socket := listen(t, "unix", filepath.Join(t.TempDir(), "s"))
		ended := make(chan struct{})
		go func() { defer close(ended); s.accept(socket) }()
		t.Cleanup(func() { socket.Close(); <-ended })
		for _, text := range []string{operation, other} {
			if err := ask(socket, text); err != nil {
				t.Errorf("over the unix socket: %v", err)
			}
		}
	})
}

// Run returns after the responses to all requests that have begun. Idle connections do not
// delay it, whatever carries them.
func TestDispatcher_stopsAfterRequestsThatHaveBegun(t *testing.T) {
	t.Parallel()
	inBoth(t, func(t *testing.T, prepare func(*Dispatcher)) {
		entered, release := make(chan struct{}), make(chan struct{})
		o := &operations{}
		o.response = o.hold
		s := newSite(t, o, func(w http.ResponseWriter, _ *http.Request) {
			close(entered)
			<-release
			io.WriteString(w, "done")
		}, prepare)
		idleConn, operation, other := s.dial(), s.dial(), s.dial()
		io.WriteString(operation, get(prefix))
		io.WriteString(other, get("/other"))
		<-entered
		waitFor(t, "operation", func() bool { n, _ := o.waiting(); return n == 1 })
		waitFor(t, "third connection", func() bool { return len(s.all()) == 3 })
		s.cancel()
		if _, err := idleConn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("an idle connection: %v, want its end", err)
		}
		o.release()
		close(release)
		if got := readResponse(t, operation); !strings.Contains(got, "\r\nConnection: close\r\n") {
			t.Errorf("the response to an operation that had begun is %q, want one that ends the connection", got)
		}
		if got := readResponse(t, other); !strings.HasSuffix(got, "done") {
			t.Errorf("the response to a request that had begun is %q", got)
		}
		if err := s.stopped(); err != nil {
			t.Error(err)
		}
	})
}

// After its timeout, stop waits for nothing: neither for a response, nor for an operation
// that has just begun, nor for a client that does not read.
func TestDispatcher_stopsInTime(t *testing.T) {
	t.Parallel()
	inBoth(t, func(t *testing.T, prepare func(*Dispatcher)) {
		entered, release := make(chan struct{}), make(chan struct{})
		o := &operations{}
		large := make([]byte, 900_000)
		o.response = func(c *Conn, path string) {
			switch path {
			case prefix + "begins":
				close(entered)
				<-release
			case prefix + "large":
				c.Reply(http.StatusOK, nil, large)
			default:
				o.hold(c, path)
			}
		}
		s := newSite(t, o, nil, prepare)
		unread, silent := s.dial(), s.dial()
		io.WriteString(unread, strings.Repeat(get(prefix+"large"), 20))
		io.WriteString(silent, get(prefix+"waits"))
		waitFor(t, "connection that waits for its reader", func() bool { return s.o.Loops == nil || s.inState(sending) == 1 })
		waitFor(t, "operation", func() bool { n, _ := o.waiting(); return n == 1 })
		io.WriteString(s.dial(), get(prefix+"begins"))
		<-entered
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		stopped := make(chan error, 1)
		go func() { stopped <- s.stop(ended, []net.Listener{s.listener}) }()
		waitFor(t, "end of all waits", s.aborted.Load)
		close(release)
		select {
		case <-stopped:
		case <-time.After(40 * time.Second):
			t.Fatal("stop waits for a connection")
		}
		if _, err := silent.Read(make([]byte, 1)); err == nil {
			t.Error("a request was answered without its operation")
		}
		o.release() // too late, so without an effect
		if n := len(s.all()); n != 0 {
			t.Errorf("%d connections are open", n)
		}
	})
}
