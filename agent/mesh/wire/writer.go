package wire

import (
	"runtime"
	"sync/atomic"
	"time"
)

// writeChunk bounds one write, so that its deadline asks for progress and not
// for a whole queue within two seconds.
const writeChunk = 128 << 10

// writer writes to one connection. Only the goroutine that has taken the frames from the
// outbox may use it, so it needs no lock.
type writer struct {
	conn     *sealedConn
	timeout  time.Duration
	deadline time.Time
}

func newWriter(conn *sealedConn, timeout time.Duration) *writer {
	return &writer{conn: conn, timeout: timeout}
}

// run writes what the outbox collects until a write fails, or stop is set and
// the outbox signalled.
func (w *writer) run(out *outbox, stop *atomic.Bool) error {
	if w.conn.socket.try != nil {
		out.attach(w)
	}
	for {
		if stop.Load() {
			return nil
		}
		b := out.take()
		if b == nil {
			<-out.wake
			runtime.Gosched() // goroutines that are about to push do so first
			continue
		}
		err := w.write(b)
		out.done()
		if err != nil {
			return err
		}
	}
}

// write writes b, and whatever try has left. b may be empty.
func (w *writer) write(b []byte) error {
	for {
		if err := w.renew(); err != nil {
			return err
		}
		n, err := w.conn.Write(b[:min(len(b), writeChunk)])
		if err != nil {
			return err
		}
		if b = b[n:]; len(b) == 0 {
			return nil
		}
	}
}

// try writes what goes without waiting. The rest is for write, which must come
// next unless rest is nil; errors are left for it to meet.
func (w *writer) try(b []byte) (rest []byte) {
	if w.renew() != nil {
		return b
	}
	for {
		chunk := b[:min(len(b), writeChunk)]
		done, err := w.conn.put(chunk)
		if err != nil {
			return b
		}
		if b = b[len(chunk):]; !done {
			return b
		}
		if len(b) == 0 {
			return nil
		}
	}
}

// renew moves the deadline. That costs as much as the rest of a small send, so
// it is done only when a quarter of it is used up.
func (w *writer) renew() error {
	now := time.Now()
	if w.deadline.Sub(now) >= w.timeout*3/4 {
		return nil
	}
	w.deadline = now.Add(w.timeout)
	return w.conn.SetWriteDeadline(w.deadline)
}
