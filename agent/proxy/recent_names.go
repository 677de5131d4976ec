package proxy

import (
	"sync"
	"time"
)

// recentNames remembers some names for up to a second, so that a page such as "/socket.io/" does not cost a call
// to each member every time. Many goroutines may use it.
type recentNames struct {
	mu    sync.RWMutex // guards the rest
	names map[string]bool
	since time.Time
}

func (r *recentNames) has(name string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.names[name] && time.Since(r.since) < time.Second
}

func (r *recentNames) add(name string) {
	const most = 64
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= time.Second || len(r.names) == most {
		r.names, r.since = map[string]bool{}, time.Now()
	}
	r.names[name] = true
}
