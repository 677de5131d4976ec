package http2

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

// faultyConn panics in one of its methods.
type faultyConn struct {
	net.Conn
	method string
}

func (c faultyConn) reach(method string) {
	if c.method == method {
		panic("injected")
	}
}

func (c faultyConn) Read(p []byte) (int, error)  { c.reach("Read"); return c.Conn.Read(p) }
func (c faultyConn) Write(p []byte) (int, error) { c.reach("Write"); return c.Conn.Write(p) }

// idleLoop is an event loop for a connection that blocks instead.
type idleLoop struct{}

func (idleLoop) Later()        {}
func (idleLoop) HasTime() bool { return true }
func (idleLoop) Wake()         {}

// Admit runs with the connection's lock held, Serve while the reader has released it.
func TestServer_panicClosesTheConnection(t *testing.T) {
	t.Parallel()
	containtest.Expect(t, contain.HTTP2)
	requests := appendFrame([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), 0, 4, 0, 0)
	for _, id := range []uint32{1, 3} {
		const section = "\x82\x86\x84\x01\x01x" // GET http://x/
		requests = append(appendFrame(requests, len(section), 1, 5, id), section...)
	}
	for _, c := range []struct {
		method string
		loop   Loop
	}{{"Read", nil}, {"Write", nil}, {"Admit", nil}, {"Serve", nil}, {"Read", idleLoop{}}, {"Admit", idleLoop{}}, {"Serve", idleLoop{}}} {
		in, client := net.Pipe()
		nc := faultyConn{in, c.method}
		var streams []net.Conn
		s := NewServer(nc, ServerOptions{
			Head: 1 << 10, Streams: 10, Header: time.Minute, Idle: time.Minute, Write: time.Minute, Loop: c.loop,
			Admit: func() bool { nc.reach("Admit"); return true },
			Serve: func(stream net.Conn) { streams = append(streams, stream); nc.reach("Serve") },
		})
		go func() { _, _ = client.Write(requests) }() // the server may close first
		if err := s.Run(); err == nil || paused(err) {
			t.Fatalf("%+v: Run returned %v", c, err)
		}
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("%+v: the client reads %v, want the end", c, err)
		}
		for _, stream := range streams {
			if _, err := io.ReadAll(stream); !errors.Is(err, errLost) {
				t.Errorf("%+v: a request reads %v", c, err)
			}
		}
		s.Shutdown() // needs the lock
	}
}

func TestServer_panicInATimerClosesTheConnection(t *testing.T) {
	t.Parallel()
	containtest.Expect(t, contain.HTTP2)
	in, client := net.Pipe()
	s := NewServer(in, ServerOptions{Head: 1 << 10, Streams: 10})
	if err := client.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.m.afterFunc(0, func() { panic("injected") })
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the client reads %v, want the end", err)
	}
	s.Shutdown() // needs the lock
}

// Later requests must not wait for the connection that was being opened.
func TestClient_panicFailsOneDial(t *testing.T) {
	t.Parallel()
	var next faultyConn
	c := NewClient(ClientOptions{
		Dial:   func(EventLoop) (net.Conn, error) { next.reach("Dial"); return next, nil },
		Limits: func() Limits { return Limits{Write: time.Minute, Greet: time.Minute} },
	})
	for _, method := range []string{"Dial", "Write", "Read", "Dial"} {
		if next.method = method; method != "Dial" {
			var instance net.Conn
			next.Conn, instance = net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, instance) }() // leaks unless the client closes
		}
		if _, err := c.Dial(nil, false); !errors.Is(err, contain.ErrPanic) && !errors.Is(err, errLost) {
			t.Errorf("panic in %s: %v", method, err)
		}
	}
}
