package spool

import (
	"sync"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// sendSize is the most that a queue sends at once.
const sendSize = 32 << 10

var pieces = sync.Pool{New: func() any { return new([sendSize]byte) }}

// Queue lets a writer get ahead of a slow receiver. Bytes leave as soon as the receiver takes
// them. If the store or the disk is full, the writer waits as it would without a queue. An empty
// queue holds no space and has no goroutine.
type Queue struct {
	send  func([]byte) error
	limit int64

	mu      sync.Mutex // guards the rest
	changed sync.Cond
	ring    *Buffer
	size    int64 // at which the ring wraps: limit, unless it could not grow that far
	in, out int64 // bytes that have entered and left the ring
	sending bool  // drain runs
	err     error
}

// NewQueue returns a queue that keeps up to limit bytes in b, and passes them to send.
func NewQueue(b *Buffer, limit int64, send func([]byte) error) *Queue {
	q := &Queue{send: send, limit: limit, ring: b, size: limit}
	q.changed.L = &q.mu
	return q
}

// Add queues p, and waits while there is no room. It returns the error of an earlier send.
func (q *Queue) Add(p []byte) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(p) > 0 && q.err == nil {
		if q.size == 0 && q.sending {
			q.changed.Wait()
			continue
		}
		if q.size == 0 { // nothing could be stored, so nothing is before p
			q.size, q.err = q.limit, q.send(p)
			break
		}
		at := q.in % q.size
		n := min(int64(len(p)), q.size-at, q.size-(q.in-q.out))
		if n == 0 {
			q.changed.Wait()
			continue
		}
		switch err := q.ring.Put(p[:n], at); {
		case err == nil:
			p, q.in = p[n:], q.in+n
			if !q.sending {
				q.sending = true
				go q.drain(false)
			}
		case q.ring.Size() < q.size:
			q.size = q.ring.Size()
		default:
			q.err = err
		}
	}
	return q.err
}

// Flush lets a new queue begin with an empty send.
func (q *Queue) Flush() {
	q.sending = true
	go q.drain(true)
}

// drain sends until the queue is empty.
func (q *Queue) drain(flush bool) {
	buf := pieces.Get().(*[sendSize]byte)
	defer pieces.Put(buf)
	defer contain.Panic(contain.Proxy, func() { q.next(nil, contain.ErrPanic) })
	var err error
	if flush {
		err = q.send(nil)
	}
	for piece := q.next(buf[:], err); piece != nil; {
		piece = q.next(buf[:], q.send(piece))
	}
}

// next records the result of a send, and moves the next piece to buf. It returns nil at the end.
func (q *Queue) next(buf []byte, sent error) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Signal()
	if sent != nil {
		q.err = sent
	}
	if q.err == nil && q.out < q.in {
		at := q.out % q.size
		buf = buf[:min(int64(len(buf)), q.size-at, q.in-q.out)]
		q.out += int64(len(buf))
		if q.err = q.ring.Get(buf, at); q.err == nil {
			return buf
		}
	}
	q.ring.Free()
	q.size, q.in, q.out, q.sending = q.limit, 0, 0, false
	return nil
}

// Wait waits until all bytes are sent, or a send has failed. The queue holds no space afterwards.
func (q *Queue) Wait() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.sending {
		q.changed.Wait()
	}
	q.ring.Free()
	return q.err
}
