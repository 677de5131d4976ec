package forward

import (
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// deadlineRecorder records the write deadlines that it gets.
type deadlineRecorder struct {
	net.Conn
	until time.Time
	soon  func() // called when the deadline is near
}

func (b *deadlineRecorder) SetWriteDeadline(at time.Time) error {
	b.until = at
	if !at.IsZero() && time.Until(at) < time.Minute {
		b.soon()
	}
	return nil
}

// An instance may respond before the goroutine that has sent the end of the body returns.
// The next request on that connection gets its full timeout.
func TestUpload_earlyResponseKeepsTheNextTimeout(t *testing.T) {
	t.Parallel()
	client, _ := net.Pipe()
	instance, _ := net.Pipe()
	x := &Exchange{c: &Client{In: http1.NewConn(client, 16)}}
	s := newUpload(x, true)
	s.stopped, s.done = make(chan struct{}), make(chan struct{})
	to := &deadlineRecorder{Conn: instance, soon: func() {
		s.finished.Store(1)
		close(s.done)
	}}
	x.up = http1.NewConn(to, 16)
	x.up.WriteWithin(time.Now(), time.Hour)
	if !s.end() {
		t.Fatal("the connection is not good any more")
	}
	x.up.WriteWithin(time.Now(), time.Hour)
	if left := time.Until(to.until); left < time.Minute {
		t.Errorf("the next request has to be written within %s", left)
	}
}

// A client's timeout depends on what it sends, not on how fast its instance reads.
func TestRate_aSlowInstanceIsNotTheClients(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		client, instance time.Duration // for each 100 bytes
		want             outcome
	}{
		"slow instance": {0, 10 * time.Second, answered},
		"slow client":   {1500 * time.Millisecond, 0, refused},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, in := net.Pipe()
			up, far := net.Pipe()
			const size = 2000
			var ends sync.WaitGroup
			every := func(d time.Duration, f func() error) {
				ends.Go(func() {
					for range size / 100 {
						if time.Sleep(d); f() != nil {
							return
						}
					}
				})
			}
			var piece, taken [100]byte
			every(c.client, func() error { _, err := client.Write(piece[:]); return err })
			every(c.instance, func() error { _, err := io.ReadFull(far, taken[:]); return err })
			x, _ := newForwarder().exchange([]byte("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2000\r\n\r\n"))
			x.Config.Timeouts.Body, x.Config.Limits.MinRate, x.Route.Timeouts.Send = 2*time.Second, 100, time.Hour
			x.c.In, x.up, x.truncated = http1.NewConn(in, 1000), http1.NewConn(up, 1000), true
			s := newUpload(x, true)
			s.send()
			if got := s.verdict(); got != c.want || (got == answered) != (s.finished.Load() != 0) {
				t.Errorf("%s: %v, the whole body passed on: %v", name, got, s.finished.Load() != 0)
			}
			for _, nc := range []net.Conn{client, in, up, far} {
				nc.Close()
			}
			ends.Wait()
		})
	}
}
