package http2

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// drip is a connection that returns single bytes, as TLS can, and never waits.
type drip struct {
	net.Conn
	text        string
	reads, wake int
}

func (d *drip) Read(p []byte) (int, error) {
	if d.reads++; d.text == "" {
		return 0, io.EOF
	}
	p[0], d.text = d.text[0], d.text[1:]
	return 1, nil
}

func (d *drip) Write(p []byte) (int, error) { return len(p), nil }
func (d *drip) Later()                      {}
func (d *drip) HasTime() bool               { return true }
func (d *drip) Wake()                       { d.wake++ }

// A frame in many small records does not hold the event loop.
func TestServer_smallReadsLeaveOthersTheirTurn(t *testing.T) {
	t.Parallel()
	nc, other := net.Pipe()
	defer other.Close()
	frame := string(appendFrame(nil, maxFrame, 0xee, 0, 0)) + strings.Repeat("x", maxFrame)
	d := &drip{Conn: nc, text: http2.ClientPreface + frame}
	s := NewServer(d, ServerOptions{Head: 1 << 10, Streams: 1, Header: time.Minute, Idle: time.Minute, Write: time.Minute, Loop: d})
	for {
		before := d.reads
		err := s.Run()
		if n := d.reads - before; n > maxTurn+len(http2.ClientPreface) {
			t.Fatalf("%d reads in one turn", n)
		}
		if !errors.Is(err, netloop.ErrAgain) {
			break
		}
		if d.wake == 0 {
			t.Fatal("it does not continue")
		}
		d.wake = 0
	}
	if d.text != "" {
		t.Errorf("%d bytes were not read", len(d.text))
	}
}

// busyLoop is an event loop whose time is always over.
type busyLoop struct{ *drip }

func (busyLoop) HasTime() bool { return false }

// Streams that always have more to do get one turn each, in their order, and the loop goes on in between.
func TestServer_streamsLeaveOthersTheirTurn(t *testing.T) {
	t.Parallel()
	nc, other := net.Pipe()
	defer other.Close()
	d := &drip{Conn: nc}
	s := NewServer(d, ServerOptions{Head: 1 << 10, Streams: 3, Header: time.Minute, Idle: time.Minute, Write: time.Minute, Loop: busyLoop{d}})
	calls := ""
	for _, name := range []string{"a", "b", "c"} {
		p := newPipe(s.m.mu, s, s.m)
		wake := func() { s.m.locked(func() { p.wakeLocked(&p.wr) }) }
		p.Poll(func(bool) { calls += name; wake() })
		wake()
	}
	for range 6 {
		d.wake = 0
		if s.Flush(); d.wake == 0 {
			t.Fatal("it does not continue")
		}
		calls += " "
	}
	if want := "a b c a b c "; calls != want {
		t.Errorf("the calls are %q, want %q", calls, want)
	}
}
