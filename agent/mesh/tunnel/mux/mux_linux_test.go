package mux

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/internal/leaktest"
)

const patience = time.Minute

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(c, text)
	must(t, err)
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it never happens that", what)
		}
	}
}

// plain is a Conn without encryption.
type plain struct {
	net.Conn
	rest   []byte
	writes int
}

func (p *plain) NetConn() net.Conn { return p.Conn }
func (p *plain) Use(nc net.Conn)   { p.Conn = nc }
func (p *plain) Write(b []byte) (int, error) {
	p.writes++
	p.rest = append(p.rest, b...)
	n, err := p.Conn.Write(p.rest)
	p.rest = p.rest[n:]
	return len(b), err
}

// sockets returns both ends of a TCP connection with small send buffers.
func sockets(t testing.TB) (near, far *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	near, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	must(t, err)
	far, err = l.AcceptTCP()
	must(t, errors.Join(err, l.Close()))
	for _, c := range []*net.TCPConn{near, far} {
		must(t, errors.Join(c.SetWriteBuffer(128<<10), c.SetDeadline(time.Now().Add(patience))))
		t.Cleanup(func() { _ = c.Close() })
	}
	return near, far
}

func startLink(t testing.TB, nc net.Conn, accept func(*Stream)) *Link {
	pool := netloop.NewPool(netloop.Options{Loops: 1})
	loop, err := pool.Next()
	must(t, err)
	l, err := NewLink(&plain{Conn: nc}, loop, accept)
	must(t, err)
	t.Cleanup(func() { l.Close(); must(t, pool.Close()) })
	return l
}

type pair struct {
	near, far *Link
	accepted  chan *Stream
}

func newPair(t *testing.T) *pair {
	near, far := sockets(t)
	p := &pair{accepted: make(chan *Stream, 1)}
	p.near, p.far = startLink(t, near, nil), startLink(t, far, func(s *Stream) { p.accepted <- s })
	return p
}

func locked[T any](l *Link, f func() T) T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return f()
}

func (p *pair) open() (near, far *Stream) {
	near = p.near.Open()
	p.near.loop.Later(p.near.roundEnd)
	return near, <-p.accepted
}

// spliced returns a stream, and the socket at which it ends.
func (p *pair) spliced(t *testing.T) (*Stream, *net.TCPConn) {
	near, far := p.open()
	agent, instance := sockets(t)
	if !far.Splice(agent) {
		t.Fatal("a TCP connection was not spliced")
	}
	must(t, near.SetDeadline(time.Now().Add(patience)))
	return near, instance
}

func (p *pair) awaitNoStreams(t *testing.T) {
	t.Helper()
	for _, l := range []*Link{p.near, p.far} {
		eventually(t, "all streams are forgotten", func() bool { return locked(l, func() int { return len(l.streams) + l.grown }) == 0 })
	}
}

func TestStream_isANetConn(t *testing.T) {
	t.Parallel()
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		near, far := newPair(t).open()
		return near, far, func() { near.Abort(); far.Abort() }, nil
	})
}

func TestSplice_manyStreamsBothWays(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	var all sync.WaitGroup
	for seed, size := range []int{0, 1, maxPayload, maxPayload + 1, firstWindow, firstWindow + 1, maxWindow, 3 << 20, 3 << 20, 3 << 20} {
		sent := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(sent)
		s, instance := p.spliced(t)
		all.Go(func() { _, _ = io.Copy(instance, instance); _ = instance.Close() })
		all.Go(func() { _, _ = s.Write(sent); _ = s.CloseWrite() })
		all.Go(func() {
			if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("%d of %d bytes came back, or other ones: %v", len(got), size, err)
			}
			_ = s.Close()
		})
	}
	all.Wait()
	p.awaitNoStreams(t)
}

func TestSplice_slowStreamsStallNoOther(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	var writers sync.WaitGroup
	var slow []*Stream
	for range 8 { // neither end reads
		s, instance := p.spliced(t)
		for _, c := range []net.Conn{s, instance} {
			writers.Go(func() { _, _ = io.Copy(c, rand.NewChaCha8([32]byte{})) })
		}
		eventually(t, "both directions are full", func() bool {
			return locked(p.near, func() bool { return len(s.unread()) == firstWindow && s.credit == 0 })
		})
		slow = append(slow, s)
	}
	s, instance := p.spliced(t)
	writers.Go(func() { _, _ = io.Copy(instance, instance) })
	for range 100 {
		write(t, s, string(make([]byte, 4<<10)))
		_, err := io.CopyN(io.Discard, s, 4<<10)
		must(t, err)
	}
	for _, s := range append(slow, s) {
		if n := locked(p.near, func() int { return len(s.unread()) }); n > firstWindow {
			t.Errorf("a stream holds %d bytes", n)
		}
		must(t, s.Close())
	}
	p.awaitNoStreams(t)
	writers.Wait()
}

func TestSplice_passesOnHowASideEnds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end                func(*pair, *Stream, *net.TCPConn)
		atStream, atSocket error // nil: that side has ended it
	}{
		"stream closed":  {func(_ *pair, s *Stream, _ *net.TCPConn) { _ = s.Close() }, nil, io.EOF},
		"stream aborted": {func(_ *pair, s *Stream, _ *net.TCPConn) { s.Abort() }, nil, syscall.ECONNRESET},
		"socket closed":  {func(_ *pair, _ *Stream, c *net.TCPConn) { _ = c.Close() }, io.EOF, nil},
		"socket reset":   {func(_ *pair, _ *Stream, c *net.TCPConn) { _ = c.SetLinger(0); _ = c.Close() }, syscall.ECONNRESET, nil},
		"link closed":    {func(p *pair, _ *Stream, _ *net.TCPConn) { p.far.Close() }, syscall.ECONNRESET, syscall.ECONNRESET},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			s, instance := p.spliced(t)
			last := "last words"
			switch {
			case c.atStream == nil:
				write(t, s, last)
			case c.atSocket == nil:
				write(t, instance, last)
			default:
				last = ""
			}
			c.end(p, s, instance)
			for conn, want := range map[net.Conn]error{s: c.atStream, instance: c.atSocket} {
				if want == nil {
					continue
				}
				got, err := io.ReadAll(conn)
				if err == nil {
					err = io.EOF
				}
				if string(got) != last || !errors.Is(err, want) {
					t.Errorf("%T: %q, %v; want %q, %v", conn, got, err, last, want)
				}
			}
			s.Abort()
			p.awaitNoStreams(t)
		})
	}
}

func TestSplice_responseBeforeTheEndOfAnUpload(t *testing.T) {
	t.Parallel()
	s, instance := newPair(t).spliced(t)
	write(t, instance, "too large")
	must(t, instance.Close())
	if _, err := io.Copy(s, rand.NewChaCha8([32]byte{})); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("the upload ends with %v", err)
	}
	if got, _ := io.ReadAll(s); string(got) != "too large" {
		t.Errorf("the response is %q", got)
	}
}

func TestLink_idleStreamsGiveUpTheirWindows(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	piece := make([]byte, maxPayload)
	for i := range 2 * maxGrowth() / maxWindow { // all stay open
		near, far := p.open()
		for end := time.Now().Add(patience); locked(p.near, func() int { return near.window }) < maxWindow; {
			_, err := far.Write(piece)
			must(t, err)
			_, err = io.ReadFull(near, piece)
			must(t, err)
			if time.Now().After(end) {
				t.Fatalf("the window of stream %d does not grow", i)
			}
		}
		if grown := locked(p.near, func() int { return p.near.grown }); grown > maxGrowth() {
			t.Fatalf("the windows have grown by %d bytes", grown)
		}
	}
}

func TestLink_oneWriteForARound(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	streams := map[*Stream]*net.TCPConn{}
	for range 10 {
		s, instance := p.spliced(t)
		s.Poll(func(bool) {})
		streams[s] = instance
	}
	writes := func() int { return p.near.conn.(*plain).writes }
	before := locked(p.near, writes)
	p.near.loop.Later(func() {
		for s := range streams {
			_, _ = s.Write([]byte{1})
		}
	})
	for _, instance := range streams {
		_, err := io.CopyN(io.Discard, instance, 1)
		must(t, err)
	}
	if n := locked(p.near, writes) - before; n != 1 {
		t.Errorf("%d writes", n)
	}
}

// A POST must not be sent on a stream whose end waits in the socket while the loop is busy.
func TestStream_quietLooksAtTheSocket(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	near, far := p.open()
	busy := make(chan struct{})
	p.near.loop.Later(func() { <-busy; <-busy })
	busy <- struct{}{}
	defer close(busy)
	if !near.Quiet() {
		t.Fatal("an idle stream is not quiet")
	}
	must(t, far.Close())
	eventually(t, "the end is noticed", func() bool { return !near.Quiet() })
}

func frameOf(k kind, id uint64, payload string) string {
	return string(appendHeader(nil, k, id, len(payload))) + payload
}

func violations() map[string]string {
	open, full := frameOf(kindOpen, 1, ""), frameOf(kindData, 1, string(make([]byte, maxPayload)))
	return map[string]string{
		"unknown kind":      frameOf(9, 0, ""),
		"long frame":        open + string(appendHeader(nil, kindData, 1, maxPayload+1)),
		"id used again":     open + open,
		"never opened":      full,
		"beyond the window": open + full + full + frameOf(kindData, 1, "x"),
		"after the end":     open + frameOf(kindEnd, 1, "") + frameOf(kindData, 1, "x"),
		"short credit":      open + frameOf(kindCredit, 1, "x"),
		"too much credit":   open + frameOf(kindCredit, 1, "\xff\xff\xff\xff"),
	}
}

// feed gives a link bytes, and returns why it has closed.
func feed(t *testing.T, in string) error {
	near, far := sockets(t)
	l := startLink(t, far, func(*Stream) {})
	if _, err := io.WriteString(near, in); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the link does not read")
	}
	_ = near.CloseWrite() // the link may have closed
	err := l.Run(t.Context())
	for _, s := range l.streams {
		if len(s.unread()) > firstWindow || s.credit > maxWindow || s.credit < 0 {
			t.Errorf("a stream has %d bytes and a credit of %d", len(s.unread()), s.credit)
		}
	}
	return err
}

func TestLink_rejectsViolations(t *testing.T) {
	t.Parallel()
	for name, in := range violations() {
		if err := feed(t, in); !errors.Is(err, errProtocol) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzLink(f *testing.F) {
	f.Add(frameOf(kindOpen, 1, "") + frameOf(kindData, 1, "x") + frameOf(kindCredit, 1, "\x00\x00\x00\x01") + frameOf(kindEnd, 1, "") + frameOf(kindClose, 1, ""))
	for _, in := range violations() {
		f.Add(in)
	}
	f.Fuzz(func(t *testing.T, in string) {
		if err := feed(t, in); !errors.Is(err, errProtocol) && !errors.Is(err, io.EOF) {
			t.Error(err)
		}
	})
}
