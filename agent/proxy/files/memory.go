package files

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/private"
)

const (
	maxSmall    = 64 << 10 // the size of the largest file that is read as a whole
	overhead    = 512      // bytes that one takes beside its name and content
	maxOpen     = 32       // large files that stay open between requests
	forgetEvery = 10 * time.Second
)

// key names a file, or its compressed copy.
type key struct {
	root, name string
	linked     string // the directories into which links may lead, with zero bytes between them
	coding     Coding
	private    *private.Files // that it is not among
}

func (k key) linkedDirs() []string {
	return strings.FieldsFunc(k.linked, func(r rune) bool { return r == 0 })
}

func (k key) file() string { return k.name + k.coding.extension() }

// memory keeps small files, and descriptors of large ones, so that opening one costs a stat instead
// of a dozen system calls. It returns a file only for the version that is on disk.
type memory struct {
	mu    sync.RWMutex // guards the rest
	files map[key]kept
	size  int
	open  []kept // large files that no request uses
}

type kept struct {
	key     key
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
	if size := m.size + len(k.name) + len(f.place.Path) + len(f.small) + overhead; int64(size) <= membudget.Files.Bytes() {
		m.files[k], m.size = kept{k, v, f}, size
	}
}

// borrow returns an open large file for one request, or nil.
func (m *memory) borrow(k key, v version) (f *File) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.IndexFunc(m.open, func(o kept) bool { return o.version == v && o.key == k }); i >= 0 {
		f = m.open[i].file
		m.open = slices.Delete(m.open, i, i+1)
	}
	return f
}

// keepOpen takes a large file after a request, and reports whether there is room for it.
func (m *memory) keepOpen(k key, v version, f *File) bool {
	if _, err := f.content.Seek(0, io.SeekStart); err != nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.open) == maxOpen {
		return false
	}
	m.open = append(m.open, kept{k, v, f})
	return true
}

// Run forgets all files from time to time, and when ctx ends. Those in demand return at once.
func (d *Disk) Run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(beat.Next(forgetEvery)):
		}
		d.memory.forget()
	}
}

func (m *memory) forget() {
	m.mu.Lock()
	open := m.open
	m.files, m.size, m.open = nil, 0, nil
	m.mu.Unlock()
	for _, o := range open {
		_ = o.file.content.Close() // it was only read
	}
}
