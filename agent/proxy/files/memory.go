package files

import (
	"sync"
	"time"
)

const (
	maxSmall    = 64 << 10 // the size of the largest file that is read as a whole
	maxMemory   = 16 << 20 // bytes of all files that are kept
	overhead    = 512      // bytes that one takes beside its name and content
	forgetEvery = 10 * time.Second
)

// key names a file, or its compressed copy.
type key struct {
	root, name string
	coding     Coding
}

func (k key) file() string { return k.name + k.coding.extension() }

// memory keeps small files, so that a request costs one stat instead of eight system calls. It
// returns a file only for the version that is on disk.
type memory struct {
	mu    sync.RWMutex // guards the rest
	files map[key]kept
	size  int
	since time.Time
}

type kept struct {
	version version
	file    *File
}

func (m *memory) get(k key, v version) *File {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if found := m.files[k]; found.version == v {
		return found.file
	}
	return nil
}

func (m *memory) put(k key, v version, f *File) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files == nil {
		m.files = map[key]kept{}
	}
	if size := m.size + len(k.name) + len(f.small) + overhead; size <= maxMemory {
		m.files[k], m.size = kept{v, f}, size
	}
}

// Sweep frees the memory of small files from time to time. Those in demand return at once.
func (d *Disk) Sweep(now time.Time) {
	m := &d.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.since) >= forgetEvery {
		m.files, m.size, m.since = nil, 0, now
	}
}
