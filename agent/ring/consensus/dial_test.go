package consensus

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// countingLayer counts the connections that Raft has dialled and not closed. Raft has a buffer for each.
type countingLayer struct {
	layer
	open *atomic.Int64
}

func (l countingLayer) Dial(a raft.ServerAddress, d time.Duration) (net.Conn, error) {
	nc, err := l.layer.Dial(a, d)
	if err != nil {
		return nil, err
	}
	l.open.Add(1)
	return countedConn{nc, sync.OnceFunc(func() { l.open.Add(-1) })}, nil
}

type countedConn struct {
	net.Conn
	onClose func()
}

func (c countedConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

func TestNode_keepsNoConnectionToARemovedServer(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	start := func(i int) (*Node, string) {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		n, err := Open(Config{ID: idOf(i), Dir: t.TempDir(), Stream: countingLayer{layer{ln}, &open}, Advertise: ln.Addr().String()})
		must(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := n.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		t.Cleanup(func() { cancel(); running.Wait() })
		<-n.Ready()
		return n, ln.Addr().String()
	}
	await := func(what string, holds func() bool) {
		t.Helper()
		for end, tick := time.Now().Add(time.Minute), time.Tick(10*time.Millisecond); !holds(); <-tick {
			if time.Now().After(end) {
				t.Fatalf("%s: %d connections are open", what, open.Load())
			}
		}
	}
	first, addr := start(0)
	must(t, first.Bootstrap(t.Context(), []Server{{ID: idOf(0), Addr: addr, Voter: true}}))
	_, addr = start(1)
	await("the server is added", func() bool { return first.AddNonvoter(t.Context(), idOf(1), addr) == nil && open.Load() > 0 })
	must(t, first.RemoveServer(t.Context(), idOf(1)))
	await("the server is removed", func() bool { return open.Load() == 0 })
}
