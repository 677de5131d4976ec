package http2

import (
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// loopConn is a connection in an event loop. After in, its client sends nothing.
type loopConn struct {
	net.Conn
	in   string
	wake chan struct{}

	mu       sync.Mutex
	deadline time.Time
}

func (c *loopConn) Read(b []byte) (int, error) {
	n := copy(b, c.in)
	c.in = c.in[n:]
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case n > 0:
		return n, nil
	case !time.Now().Before(c.deadline):
		return 0, os.ErrDeadlineExceeded
	}
	return 0, netloop.ErrAgain
}

func (c *loopConn) Write(b []byte) (int, error) { return len(b), nil }

func (c *loopConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	time.AfterFunc(time.Until(t), c.Wake)
	return nil
}

func (c *loopConn) SetWriteDeadline(time.Time) error { return nil }

func (c *loopConn) Close() error { return nil }

func (c *loopConn) Later() {}

func (c *loopConn) HasTime() bool { return true }

func (c *loopConn) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// A connection frees its memory once, and then costs nothing until something arrives.
func TestServer_idleInALoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &loopConn{in: http2.ClientPreface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00", wake: make(chan struct{}, 1)}
		shrunk := 0
		s := NewServer(c, ServerOptions{Head: 1 << 10, Streams: 1, Header: time.Hour, Idle: time.Hour, Write: time.Hour, Loop: c})
		end := time.After(time.Minute)
		for {
			if err := s.Run(); !paused(err) {
				t.Fatal(err)
			} else if err == ErrIdle {
				shrunk++
			}
			select {
			case <-c.wake:
				continue
			case <-end:
			}
			break
		}
		if shrunk != 1 {
			t.Errorf("it freed its memory %d times in a minute", shrunk)
		}
	})
}

// endless is a client that breaks a rule and never pauses afterwards. In an event loop reads return
// data even after their deadline.
type endless struct {
	*loopConn
	reads int
}

func (c *endless) Read(b []byte) (int, error) {
	if n, err := c.loopConn.Read(b); err == nil {
		return n, nil
	}
	time.Sleep(10 * time.Millisecond)
	if c.reads++; c.reads > 10_000 {
		return 0, io.EOF
	}
	return len(b), nil
}

// What arrives after the error of a peer is discarded for a moment only.
func TestServer_endsAClientThatNeverPauses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const dataWithoutStream = "\x00\x00\x01\x00\x00\x00\x00\x00\x00x"
		c := &endless{loopConn: &loopConn{in: http2.ClientPreface + dataWithoutStream, wake: make(chan struct{}, 1)}}
		s := NewServer(c, ServerOptions{Head: 1 << 10, Streams: 1, Header: time.Hour, Idle: time.Hour, Write: time.Hour, Loop: c})
		began := time.Now()
		for paused(s.Run()) {
		}
		if took := time.Since(began); took > 2*lingerWithin {
			t.Errorf("it ended after %v", took)
		}
	})
}
