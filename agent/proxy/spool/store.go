package spool

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
)

// Reasons why a buffer cannot grow.
var (
	ErrFull  = errors.New("the limit proxy.limits.buffer is reached")
	ErrDisk  = errors.New("the rest of the disk of data_dir is kept for sessions and Raft")
	ErrShare = errors.New("the client has used its share of proxy.limits.buffer or of the disk")
)

// TooLargeError means that an upload would not fit on the disk even without any other buffer.
type TooLargeError struct{ Most int64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the disk of data_dir has room for an upload of %d bytes", e.Most)
}

// Budget says what a buffer counts against.
type Budget struct {
	// Total limits the bytes of all buffers together.
	Total int64
	// Client gets a quarter of Total, of the disk's room and of the memory for all its buffers. If it
	// is not valid, the buffer belongs to no share.
	Client netip.Addr
	// Upload marks the body of a request, which fails where a response would only wait. A client's
	// largest upload is therefore outside its share. The client still leaves a quarter to the others,
	// unless that upload alone is larger than the rest.
	Upload bool
	// DiskOnly marks a buffer that does not count against Total.
	DiskOnly bool
}

// Store counts what the buffers of one proxy hold. Any goroutine may use it.
type Store struct {
	// Dir is the directory of the files, or "" for the system's.
	Dir string

	disk disk

	mu      sync.Mutex // guards the rest, and the usage of each buffer
	all     usage
	clients map[netip.Addr]holdings
}

// usage is what one or several buffers hold.
type usage struct {
	size    int64 // all bytes
	counted int64 // those that count against Budget.Total
	filed   int64 // those on the disk
	blocks  int64 // of memory
}

func (u usage) plus(o usage) usage {
	return usage{u.size + o.size, u.counted + o.counted, u.filed + o.filed, u.blocks + o.blocks}
}

func (u usage) minus(o usage) usage {
	return usage{u.size - o.size, u.counted - o.counted, u.filed - o.filed, u.blocks - o.blocks}
}

// holdings is what the buffers of one client hold.
type holdings struct {
	usage
	largest *Buffer // of its uploads; nil: none
}

// Used returns how many bytes all buffers hold.
func (s *Store) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.size
}

// plan returns what b holds at a size, and how many bytes the disk has for all buffers if b needs
// more of it. The caller holds mu, which plan releases while it asks the disk.
func (s *Store) plan(b *Buffer, size int64) (next usage, room int64) {
	next = usage{size: size, counted: size, blocks: b.held.blocks}
	if b.budget.DiskOnly {
		next.counted = 0
	}
	if b.held.size == 0 && s.all.blocks < maxBlocks() && s.clients[b.budget.Client].blocks < maxBlocks()/4 {
		next.blocks = 1
	}
	if next.filed = max(0, size-next.blocks*blockSize); next.filed > b.held.filed {
		filed := s.all.filed
		s.mu.Unlock()
		defer s.mu.Lock()
		room = s.disk.room(s.Dir, filed)
	}
	return next, room
}

// check returns why b cannot hold next. The caller holds mu.
func (s *Store) check(b *Buffer, next usage, room int64) error {
	growth, total := next.minus(b.held), b.budget.Total
	overTotal := func(u usage, limit int64) bool { return growth.counted > 0 && u.counted > limit }
	overRoom := func(u usage, limit int64) bool { return growth.filed > 0 && u.filed > limit }
	alone := room
	if b.budget.Client.IsValid() {
		alone = room / 4 * 3
	}
	switch all := s.all.plus(growth); {
	case b.budget.Upload && room >= leastFree && overRoom(next, alone): // with less room, the full disk is at fault
		return &TooLargeError{alone}
	case overTotal(all, total):
		return ErrFull
	case overRoom(all, room):
		return ErrDisk
	case !b.budget.Client.IsValid():
		return nil
	}
	c := s.clients[b.budget.Client]
	own := c.plus(growth)
	shared := own
	if c.isLargest(b, next) {
		shared = own.minus(next)
	} else if c.largest != nil {
		shared = own.minus(c.largest.held)
	}
	if overTotal(shared, total/4) || overTotal(own, max(total/4*3, next.counted)) || overRoom(shared, room/4) || overRoom(own, alone) {
		return ErrShare
	}
	return nil
}

// isLargest reports whether b is the client's largest upload once it holds next.
func (c holdings) isLargest(b *Buffer, next usage) bool {
	return b.budget.Upload && (c.largest == nil || c.largest == b || next.size > c.largest.held.size)
}

// grow counts b with a larger size, unless that exceeds a limit.
func (s *Store) grow(b *Buffer, size int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, room := s.plan(b, size)
	err := s.check(b, next, room)
	if err == nil {
		s.record(b, next)
	}
	return err
}

// shrink returns what b holds beyond next.
func (s *Store) shrink(b *Buffer, next usage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record(b, next)
}

// record sets what b holds. The caller holds mu.
func (s *Store) record(b *Buffer, next usage) {
	growth, client := next.minus(b.held), b.budget.Client
	s.all, b.held = s.all.plus(growth), next
	if !client.IsValid() {
		return
	}
	c := s.clients[client]
	if c.usage = c.plus(growth); c.size == 0 {
		delete(s.clients, client)
		return
	}
	if next.size > 0 && c.isLargest(b, next) {
		c.largest = b
	} else if c.largest == b {
		c.largest = nil
	}
	if s.clients == nil {
		s.clients = map[netip.Addr]holdings{}
	}
	s.clients[client] = c
}
