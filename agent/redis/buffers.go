package redis

import (
	"math/bits"
	"sync"
	"unsafe"
)

// maxPooled is the size of the largest buffer that is used again.
const maxPooled = 32 * bufferSize

// freeBuffers are for what arrives and for replies. Idle connections have none. There is a pool for each power of two
// from bufferSize to maxPooled, with pointers to first bytes. The garbage collector empties them.
var freeBuffers [6]sync.Pool

func poolOf(size int) *sync.Pool { return &freeBuffers[bits.Len(uint(size/bufferSize))-1] }

// bufferFor returns the size of the buffer for more than bufferSize bytes.
func bufferFor(bytes int) int {
	if bytes > maxPooled {
		return bytes
	}
	return 1 << bits.Len(uint(bytes-1))
}

func newBuffer() []byte { return newInput(bufferSize) }

// newInput returns a buffer of bufferSize, or of a size that bufferFor has returned.
func newInput(size int) []byte {
	if size <= maxPooled {
		if first, ok := poolOf(size).Get().(*byte); ok {
			return unsafe.Slice(first, size)
		}
	}
	return make([]byte, size)
}

// freeBuffer takes back a buffer of newBuffer, unless replies have outgrown it.
func freeBuffer(b []byte) {
	if cap(b) == bufferSize {
		poolOf(bufferSize).Put(unsafe.SliceData(b))
	}
}

// recycle takes back a buffer of newInput. Nothing may refer to it any more.
func recycle(b []byte) {
	if size := len(b); size >= bufferSize && size <= maxPooled && bits.OnesCount(uint(size)) == 1 {
		poolOf(size).Put(unsafe.SliceData(b))
	}
}

// freeInput recycles a buffer with what has arrived, and those that it has replaced.
func (c *Conn) freeInput(last []byte) {
	for _, b := range c.outgrown {
		recycle(b)
	}
	recycle(last)
	c.outgrown = nil
}
