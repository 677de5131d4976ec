package affinity

import (
	"sync"

	"github.com/cespare/xxhash/v2"
)

// maxRecentKey is the length of the longest key that is remembered.
const maxRecentKey = 256

// recentKeys remembers some of the keys that were used last, by their last minKeyID bytes. Most
// applications store a new session before they set its cookie.
type recentKeys [256]struct {
	mu  sync.Mutex // guards key
	key []byte
}

// add may drop the key, so that no Redis command waits for another one.
func (r *recentKeys) add(key []byte) {
	if len(key) < minKeyID || len(key) > maxRecentKey {
		return
	}
	if e := &r[uint8(xxhash.Sum64(key[len(key)-minKeyID:]))]; e.mu.TryLock() {
		e.key = append(e.key[:0], key...)
		e.mu.Unlock()
	}
}

// like returns a key that may end in the id, which has at least minKeyID bytes.
func (r *recentKeys) like(id string) []byte {
	e := &r[uint8(xxhash.Sum64String(id[len(id)-minKeyID:]))]
	e.mu.Lock()
	defer e.mu.Unlock()
	return append([]byte(nil), e.key...)
}
