package tunnel

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// bufferRecorder records the size of the buffer with which its reader waits.
type bufferRecorder struct {
	net.Conn
	with atomic.Int64
}

func (w *bufferRecorder) Read(p []byte) (int, error) {
	w.with.Store(int64(len(p)))
	return w.Conn.Read(p)
}

// instance implements Instance and Observer.
type instance struct{ target *upstream.Target }

func (i instance) Target() *upstream.Target { return i.target }
func (instance) Leave()                     {}
func (instance) Passed(int64, int64)        {}

// A goroutine waits with a small buffer, and uses a larger one only while there is much
// data.
func TestTunnel_waitingGoroutinesHaveSmallBuffers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		out, sink := net.Pipe()
		src := &bufferRecorder{Conn: near}
		got := make(chan []byte)
		go func() {
			b, _ := io.ReadAll(sink) // the check below shows what is missing
			got <- b
		}()
		app := instance{upstream.New(upstream.Key{}, upstream.Settings{}, upstream.Options{})}
		ended := make(chan struct{})
		tun := &Tunnel{Instance: app, Observer: app, Idle: time.Hour, Stuck: time.Minute, Done: func() { close(ended) }}
		set := NewSet(nil)
		set.Add(tun, http1.NewConn(src, 8<<10), http1.NewConn(out, 8<<10))
		at := 0
		say := func(n int, want int64) {
			t.Helper()
			far.Write(bytes.Repeat([]byte{byte(at)}, n))
			at += n
			synctest.Wait()
			if with := src.with.Load(); with != want {
				t.Errorf("after %d bytes it waits with %d", n, with)
			}
		}
		say(10, waitingBuffer)
		say(waitingBuffer-1, waitingBuffer)
		say(5000, bufferSize)
		say(1, bufferSize)
		time.Sleep(2 * busyFor)
		say(1, waitingBuffer)
		say(bufferSize*3, bufferSize)
		set.Sweep()
		time.Sleep(59 * time.Minute)
		say(1, waitingBuffer)
		set.Sweep()
		time.Sleep(59 * time.Minute)
		set.Sweep()
		if tun.over {
			t.Error("it ended too early")
		}
		time.Sleep(2 * time.Minute)
		set.Sweep()
		<-ended
		if tun.cause != accesslog.EndIdle {
			t.Errorf("it ended by %v", tun.cause)
		}
		if b := <-got; len(b) != at {
			t.Errorf("%d bytes of %d came", len(b), at)
		}
	})
}

// Bytes for a side that reads nothing are not read from the other side.
func TestTunnel_readsNothingForAFullSide(t *testing.T) {
	t.Parallel()
	to := end{unsent: []byte("x")}
	from := end{t: &Tunnel{}, other: &to} // without a connection nothing can be read
	from.advance()
	if string(to.unsent) != "x" {
		t.Errorf("%q is left", to.unsent)
	}
}

// full is a connection in an event loop that can send nothing at first.
type full struct {
	conn
	writes int
}

func (*full) CloseWrite() error { return nil }

func (f *full) Write(p []byte) (int, error) {
	if f.writes++; f.writes == 1 {
		return 0, netloop.ErrAgain
	}
	return len(p), nil
}

// TLS ends with a message, of which a part can be left when the client reads slowly.
func TestTunnel_sendsTheRestOfAnEnd(t *testing.T) {
	t.Parallel()
	to := end{t: &Tunnel{}, conn: &full{}}
	from := end{t: to.t, other: &to}
	from.finish(io.EOF)
	if !from.ended || to.unsent == nil {
		t.Fatalf("ended %v, unsent %v", from.ended, to.unsent)
	}
	to.write(to.unsent)
	if to.unsent != nil || to.t.over {
		t.Errorf("unsent %v, over %v", to.unsent, to.t.over)
	}
}

// slow is a connection in an event loop.
type slow struct {
	net.Conn
	full bool
}

func (s *slow) Write(p []byte) (int, error) {
	if s.full {
		return len(p), netloop.ErrAgain
	}
	return len(p), nil
}
func (*slow) CloseWrite() error { return nil }
func (*slow) Close() error      { return nil }

// TLS and HTTP/2 can have bytes for a client, or its end, after both sides have ended.
func TestTunnel_endsAfterAllIsSent(t *testing.T) {
	t.Parallel()
	app := instance{upstream.New(upstream.Key{}, upstream.Settings{}, upstream.Options{})}
	set := NewSet(&netloop.Loop{})
	tun := &Tunnel{Instance: app, Observer: app, Done: func() {}, set: set}
	set.list = []*Tunnel{tun}
	busy := &slow{full: true}
	client, server := &tun.ends[0], &tun.ends[1]
	*client = end{t: tun, other: server, conn: busy}
	*server = end{t: tun, other: client, conn: &slow{}}
	server.finish(io.EOF)
	client.finish(io.EOF)
	if tun.over {
		t.Error("it ended before the client had received the end")
	}
	busy.full = false
	client.write(client.unsent)
	if !tun.over {
		t.Error("it did not end")
	}
}
