package http1

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"
)

// pieces is a connection from which each read gets the next piece, and errDry if there is
// none.
type pieces struct {
	net.Conn
	pieces []string
}

var errDry = errors.New("nothing now")

func (d *pieces) Read(p []byte) (int, error) {
	if len(d.pieces) == 0 || d.pieces[0] == "" {
		return 0, errDry
	}
	n := copy(p, d.pieces[0])
	d.pieces[0] = d.pieces[0][n:]
	if d.pieces[0] == "" {
		d.pieces = d.pieces[1:]
	}
	return n, nil
}

// A head arrives in pieces, and reads do not wait for the next one. Reading continues where
// it stopped, and the head's start time stays.
func TestConn_headReadOn(t *testing.T) {
	t.Parallel()
	const head = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
	d := &pieces{}
	c := NewUnbuffered(d, 64)
	c.SetBuffer(make([]byte, 64))
	var since time.Time
	for i := range head {
		got, err := c.ReadHead(Limits{Head: 1 << 10, Since: since})
		if !errors.Is(err, errDry) {
			t.Fatalf("after %d bytes: %q, %v", i, got, err)
		}
		if i > 0 {
			if since.IsZero() {
				since = c.HeadSince()
			}
			if c.HeadSince().IsZero() || !c.HeadSince().Equal(since) {
				t.Fatalf("the head began at %v, then at %v", since, c.HeadSince())
			}
		}
		d.pieces = []string{head[i : i+1]}
	}
	d.pieces[0] += "rest"
	got, err := c.ReadHead(Limits{Head: 1 << 10, Since: since})
	if err != nil || string(got) != head {
		t.Fatalf("%q, %v", got, err)
	}
	c.Rewind()
	if c.Buffered() != len(head)+len("rest") {
		t.Errorf("%d bytes are unconsumed after going back", c.Buffered())
	}
	if got, err = c.ReadHead(Limits{Head: 1 << 10}); err != nil || string(got) != head || string(c.Peek()) != "rest" {
		t.Errorf("again %q before %q, %v", got, c.Peek(), err)
	}
}

// A head may be as long as the buffer, and its body arrive later.
func TestConn_headFillsTheBuffer(t *testing.T) {
	t.Parallel()
	const head = "POST / HTTP/1.1\r\nHost: x\r\n\r\n"
	c := NewConn(&pieces{pieces: []string{head, "body"}}, len(head))
	got, err := c.ReadHead(Limits{Head: 1 << 10})
	if err != nil || string(got) != head {
		t.Fatalf("%q, %v", got, err)
	}
	var b Body
	b.Begin(Sized, 4, false, nil)
	if piece, done, err := b.Next(c, nil); string(piece) != "body" || !done || err != nil || string(got) != head {
		t.Errorf("%q, done %v, %v, after %q", piece, done, err, got)
	}
}

// A reader has a buffer only while there is data in it. The connection can continue in
// another form with that data.
func TestConn_lentBuffers(t *testing.T) {
	t.Parallel()
	d := &pieces{pieces: []string{"abc"}}
	c := NewUnbuffered(d, 16)
	if c.HasBuffer() {
		t.Error("it has a buffer from the start")
	}
	buf := make([]byte, 16)
	c.SetBuffer(buf)
	if err := c.Fill(); err != nil || string(c.Peek()) != "abc" {
		t.Fatalf("%q, %v", c.Peek(), err)
	}
	a, b := net.Pipe()
	defer a.Close()
	c.Replace(b, 32)
	go func() { a.Write([]byte("def")) }() // the read below returns the error
	if err := c.Fill(); err != nil || string(c.Peek()) != "abcdef" {
		t.Fatalf("%q, %v", c.Peek(), err)
	}
	c.Discard(c.Buffered())
	if got := c.TakeBuffer(); &got[0] != &buf[0] || c.HasBuffer() {
		t.Error("another buffer came back than was lent")
	}
	// For the next head, the reader gets a buffer of its own size, not the larger one.
	c.SetBuffer(make([]byte, 1024))
	go func() { a.Write([]byte("GET / HTTP/1.1\r\n" + strings.Repeat("\r\n", 1))) }()
	if _, err := c.ReadHead(Limits{Head: 100}); err != nil {
		t.Fatal(err)
	}
	if len(c.TakeBuffer()) != 32 {
		t.Error("the buffer kept its size")
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}
