package script

import (
	"sync"

	"github.com/rondel-project/rondel/agent/internal/membudget"
)

// cacheSize bounds the bytes in each of the three caches.
func cacheSize() int { return membudget.ScriptCaches.Count(3) }

// cache is a map that drops arbitrary entries when it is full. The zero value is empty.
type cache[V any] struct {
	mu      sync.RWMutex // guards the following
	entries map[string]entry[V]
	size    int
}

type entry[V any] struct {
	value V
	size  int
}

func (c *cache[V]) get(key []byte) (V, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e, ok := c.entries[string(key)]
	return e.value, ok
}

func (c *cache[V]) put(key string, value V, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[string]entry[V]{}
	}
	size += len(key) + entrySize
	c.size += size - c.entries[key].size
	delete(c.entries, key)
	for other, e := range c.entries {
		if c.size <= cacheSize() {
			break
		}
		c.size -= e.size
		delete(c.entries, other)
	}
	c.entries[key] = entry[V]{value, size}
}

func (c *cache[V]) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries, c.size = nil, 0
}
