package dispatch

import (
	"context"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/membudget"
)

// count sets the size of a buffer for a request that is arriving, and returns how much memory is free then. Buffers
// that every connection has are not counted.
func (d *Dispatcher) count(buffer *atomic.Int64, size int) (free int64) {
	return membudget.APIRequests.Bytes() - d.memory.Add(int64(size)-buffer.Swap(int64(size)))
}

// grow counts a buffer that grows to size bytes. It reports false, and changes nothing,
// unless twice as much remains free: so small requests are served while large ones use
// up what they may. A large request that is alone passes on a small machine too.
func (d *Dispatcher) grow(buffer *atomic.Int64, size int) bool {
	before := buffer.Load()
	if d.count(buffer, size) >= 2*int64(size) || d.memory.Load() == int64(size) {
		return true
	}
	d.count(buffer, int(before))
	return false
}

// GrowBody reports whether the handler of a request may enlarge its buffer for the body to
// size bytes. The buffer counts until the handler returns or is refused more: then it has to
// drop the buffer. Requests over the unix socket have no limit.
func GrowBody(ctx context.Context, size int) bool {
	c, ok := ctx.Value(connKey{}).(*httpConn)
	if !ok || !c.isLimited() || c.d.grow(&c.body, size) {
		return true
	}
	c.d.count(&c.body, 0)
	return false
}
