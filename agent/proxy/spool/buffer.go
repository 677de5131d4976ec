package spool

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
	"github.com/rondel-project/rondel/agent/internal/membudget"
)

// blockSize is that of the memory for one body.
const blockSize = 64 << 10

// maxBlocks is how many bodies have memory. Further ones go to their file from the first byte.
func maxBlocks() int64 { return int64(membudget.BufferedBodies.Count(blockSize)) }

var blocks = sync.Pool{New: func() any { return new([blockSize]byte) }}

// Buffer holds one body. One goroutine at a time may use it, unless it is shared.
type Buffer struct {
	store  *Store
	budget Budget
	held   usage
	memory []byte
	file   *os.File     // what follows memory
	others atomic.Int32 // users besides the first
}

// NewBuffer returns an empty buffer that grows within a budget.
func (s *Store) NewBuffer(budget Budget) *Buffer { return &Buffer{store: s, budget: budget} }

// Size returns how many bytes the buffer holds.
func (b *Buffer) Size() int64 { return b.held.size }

// Fits returns why the buffer could not grow to a size now. It reserves nothing.
func (b *Buffer) Fits(size int64) error {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	next, room := b.store.plan(b, size)
	return b.store.check(b, next, room)
}

// Put stores p at an offset of at most Size. After an error the size is unchanged.
func (b *Buffer) Put(p []byte, at int64) error {
	before := b.held
	if end := at + int64(len(p)); end > before.size {
		if err := b.store.grow(b, end); err != nil {
			return err
		}
	}
	if b.held.blocks > before.blocks {
		b.memory = blocks.Get().(*[blockSize]byte)[:]
	}
	memory, inFile := b.locate(at)
	if rest := p[copy(memory, p):]; len(rest) > 0 {
		if err := b.write(rest, inFile); err != nil {
			if before.size == 0 {
				b.Free()
			} else {
				b.store.shrink(b, before)
			}
			return fmt.Errorf("buffer a body: %w", err)
		}
	}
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

// Share returns b for one more user. All may then only read it, and each calls Free once.
func (b *Buffer) Share() *Buffer {
	b.others.Add(1)
	return b
}

// Free empties the buffer and returns its space to the store, unless it has another user. The buffer may be nil.
func (b *Buffer) Free() {
	if b == nil || b.others.Add(-1) >= 0 {
		return
	}
	if b.others.Store(0); b.held.size == 0 {
		return
	}
	if b.memory != nil {
		blocks.Put((*[blockSize]byte)(b.memory))
	}
	if b.file != nil {
		_ = b.file.Close() // its content is not needed
	}
	b.store.shrink(b, usage{})
	b.memory, b.file = nil, nil
}
