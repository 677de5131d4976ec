package tunnel

import (
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	// waitingBuffer is the size of the buffer with which a goroutine waits.
	waitingBuffer = 512
	// busyFor is how long it has a large one after the small one was full.
	busyFor = time.Second
)

// waiting is the connection of an end that has a goroutine.
type waiting struct {
	*http1.Conn
	mu *sync.Mutex // of the Set
}

// Read implements conn.
func (w waiting) Read(p []byte) (int, error) {
	w.mu.Unlock()
	defer w.mu.Lock()
	return w.Conn.Read(p)
}

// Write implements conn.
func (w waiting) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	w.mu.Unlock()
	defer w.mu.Lock()
	return w.Conn.Write(p)
}

// CloseWrite implements conn.
func (w waiting) CloseWrite() error {
	w.mu.Unlock()
	defer w.mu.Lock()
	return w.Conn.CloseWrite()
}

// carry forwards both ways. It BLOCKS until the tunnel has ended.
func (t *Tunnel) carry() {
	var other sync.WaitGroup
	other.Go(t.ends[1].run)
	t.ends[0].run()
	other.Wait()
	t.close()
}

// run forwards what was read from e before, and what arrives. It BLOCKS until e or the tunnel has ended.
func (e *end) run() {
	e.t.set.mu.Lock()
	defer e.t.set.mu.Unlock()
	defer contain.Panic(contain.Proxy, e.t.abandon)
	c := e.conn.(waiting)
	e.pass(c.Peek())
	c.TakeBuffer()
	small := make([]byte, waitingBuffer)
	for space := small; e.mayForward(); {
		switch n, err := e.forward(space); {
		case n == waitingBuffer && len(space) == n: // more will follow
			space = make([]byte, bufferSize)
			c.SetReadDeadline(time.Now().Add(busyFor))
		case err != nil:
			space = small
			c.SetReadDeadline(time.Time{})
		}
	}
}
