package spool

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
)

const (
	blockSize = 64 << 10 // of the memory for one body
	maxBlocks = 1024     // further bodies go to their file from the first byte
)

// ErrFull means that the bodies have reached their total bound.
var ErrFull = errors.New("the limit proxy.limits.buffer is reached")

var blocks = sync.Pool{New: func() any { return new([blockSize]byte) }}

// Store counts what the buffers of one proxy hold. Any goroutine may use it.
type Store struct {
	// Dir is the directory of the files, or "" for the system's.
	Dir string

	bytes, blocks atomic.Int64
}

// Used returns how many bytes all buffers hold.
func (s *Store) Used() int64 { return s.bytes.Load() }

// take adds n to a counter, unless that would exceed the limit.
func take(counter *atomic.Int64, n, limit int64) bool {
	if n == 0 || counter.Add(n) <= limit {
		return true
	}
	counter.Add(-n)
	return false
}

// Buffer holds one body. One goroutine at a time may use it.
type Buffer struct {
	store  *Store
	total  int64
	size   int64
	memory []byte
	file   *os.File // what follows memory
}

// NewBuffer returns an empty buffer that grows while the store holds less than total bytes.
func (s *Store) NewBuffer(total int64) *Buffer { return &Buffer{store: s, total: total} }

// Size returns how many bytes the buffer holds.
func (b *Buffer) Size() int64 { return b.size }

// Put stores p at an offset of at most Size. After an error the size is unchanged.
func (b *Buffer) Put(p []byte, at int64) error {
	growth := max(0, at+int64(len(p))-b.size)
	if !take(&b.store.bytes, growth, b.total) {
		return ErrFull
	}
	if b.size == 0 && b.memory == nil && take(&b.store.blocks, 1, maxBlocks) {
		b.memory = blocks.Get().(*[blockSize]byte)[:]
	}
	memory, inFile := b.locate(at)
	if rest := p[copy(memory, p):]; len(rest) > 0 {
		if err := b.write(rest, inFile); err != nil {
			b.store.bytes.Add(-growth)
			return fmt.Errorf("buffer a body: %w", err)
		}
	}
	b.size += growth
	return nil
}

// Get fills p with the bytes at an offset, which the buffer must hold.
func (b *Buffer) Get(p []byte, at int64) error {
	memory, inFile := b.locate(at)
	if rest := p[copy(p, memory):]; len(rest) > 0 {
		if _, err := b.file.ReadAt(rest, inFile); err != nil {
			return fmt.Errorf("read a buffered body: %w", err)
		}
	}
	return nil
}

// locate returns the memory from an offset on, and where the bytes after it are in the file.
func (b *Buffer) locate(at int64) (memory []byte, inFile int64) {
	n := min(at, int64(len(b.memory)))
	return b.memory[n:], at - n
}

func (b *Buffer) write(p []byte, at int64) (err error) {
	if b.file == nil {
		if b.file, err = createUnnamed(b.store.Dir); err != nil {
			return err
		}
	}
	_, err = b.file.WriteAt(p, at)
	return err
}

func createUnnamed(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "body-")
	if err != nil {
		return nil, err
	}
	raw, err := f.SyscallConn()
	if err == nil {
		err = descriptors.Reserve("", "", raw)
	}
	if err = errors.Join(err, os.Remove(f.Name())); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Free empties the buffer and returns its space to the store. The buffer may be nil.
func (b *Buffer) Free() {
	if b == nil {
		return
	}
	if b.memory != nil {
		blocks.Put((*[blockSize]byte)(b.memory))
		b.store.blocks.Add(-1)
	}
	if b.file != nil {
		_ = b.file.Close() // its content is not needed
	}
	b.store.bytes.Add(-b.size)
	b.size, b.memory, b.file = 0, nil, nil
}
