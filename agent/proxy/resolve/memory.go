package resolve

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Memory is what the requests of a route share. It outlives reloads, and its zero value is ready.
type Memory struct {
	// Warnings throttles those about files.
	Warnings throttle.Log

	holder atomic.Pointer[member.ID] // that had the last file which this machine lacked
	looked recent                    // files about which the other members need not be asked again
	empty  recent                    // whether roots are
}

// recent remembers a fact about some paths for up to a second, so that a page such as "/socket.io/" does not cost a call
// to each member every time. Many goroutines may use it.
type recent struct {
	mu    sync.RWMutex // guards the rest
	facts map[string]bool
	since time.Time
}

func (r *recent) get(path string) (fact, known bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	fact, known = r.facts[path]
	return fact, known && time.Since(r.since) < time.Second
}

func (r *recent) has(path string) bool {
	_, known := r.get(path)
	return known
}

func (r *recent) put(path string, fact bool) {
	const most = 64
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= time.Second || len(r.facts) == most {
		r.facts, r.since = map[string]bool{}, time.Now()
	}
	r.facts[path] = fact
}
