package mux

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
)

// A stream may send a window of bytes that the other side has not read. The link has no window of
// its own, since slow streams would use it up.
const (
	// firstWindow is the window of a new stream. It is part of the protocol.
	firstWindow = 64 << 10
	// maxWindow is what the window grows to while its reader keeps up with a long transfer.
	maxWindow = 1 << 20
	// share is what a stream may add to one batch, so that streams take turns on a slow network.
	share = 64 << 10
	// reclaimEvery is how often a link at maxGrowth looks for unused windows.
	reclaimEvery = 250 * time.Millisecond
)

// maxGrowth bounds the growth of all windows of a link together.
func maxGrowth() int { return int(membudget.RelayWindows.Bytes()) }

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// take handles a frame of the stream.
func (s *Stream) take(f frame) error {
	switch f.kind {
	case kindData:
		if s.receivedEnd || len(s.unread())+s.consumed+len(f.payload) > s.window {
			return fmt.Errorf("%w: data beyond the window or the end of stream %d", errProtocol, s.id)
		}
		if s.in == nil {
			s.in = buffers.Get().(*bytes.Buffer)
		}
		s.in.Write(f.payload)
	case kindCredit:
		more, hadCredit := binary.BigEndian.Uint32(f.payload), s.credit > 0
		if more > uint32(maxWindow-s.credit) {
			return fmt.Errorf("%w: too much credit for stream %d", errProtocol, s.id)
		}
		if spare := s.credit - firstWindow; more == 0 && spare > 0 {
			s.credit -= spare
			s.enqueueAmount(kindReturn, spare)
			s.link.schedule()
		}
		if s.credit += int(more); hadCredit {
			return nil
		}
	case kindReturn:
		spare := int64(binary.BigEndian.Uint32(f.payload))
		if spare > int64(s.window-s.consumed-len(s.unread())-firstWindow) {
			return fmt.Errorf("%w: too much credit returned for stream %d", errProtocol, s.id)
		}
		s.shrink(int(spare))
		return nil
	case kindEnd:
		s.receivedEnd = true
	case kindClose:
		s.gone = true
	}
	s.wake()
	return nil
}

func (s *Stream) unread() []byte {
	if s.in == nil {
		return nil
	}
	return s.in.Bytes()
}

// consume discards n unread bytes, and returns credit once half of the window is used.
func (s *Stream) consume(n int) {
	if s.in.Next(n); s.in.Len() == 0 {
		s.in.Reset()
		buffers.Put(s.in)
		s.in = nil
	}
	if s.consumed += n; s.consumed < s.window/2 || s.gone || s.receivedEnd {
		return
	}
	if s.in == nil {
		wanted := min(s.window, maxWindow-s.window)
		if wanted > maxGrowth()-s.link.grown {
			s.link.reclaim(s)
		}
		growth := min(wanted, maxGrowth()-s.link.grown)
		s.window += growth
		s.consumed += growth
		s.link.grown += growth
	}
	s.returnCredit()
	s.send()
}

func (s *Stream) returnCredit() {
	s.enqueueAmount(kindCredit, s.consumed)
	s.consumed = 0
}

func (s *Stream) enqueueAmount(k kind, n int) {
	s.link.enqueue(k, s.id, binary.BigEndian.AppendUint32(make([]byte, 0, 4), uint32(n)))
}

// reclaim shrinks the grown windows that have nothing unread, so that the needy stream's can grow. A
// connection to an instance stays open after a download, and would keep its window.
func (l *Link) reclaim(needy *Stream) {
	if time.Since(l.reclaimed) < reclaimEvery {
		return
	}
	l.reclaimed = time.Now()
	for _, s := range l.streams {
		if s != needy && s.window > firstWindow && s.in == nil && !s.gone {
			withheld := min(s.consumed, s.window-firstWindow)
			s.consumed -= withheld
			s.shrink(withheld)
			s.enqueueAmount(kindCredit, 0)
		}
	}
}

func (s *Stream) shrink(n int) {
	s.window -= n
	s.link.grown -= n
}

// room returns the size of the largest payload that the stream may queue. If that is 0, the stream
// is woken when there is room.
func (s *Stream) room() int {
	if s.batch != s.link.batches {
		s.batch, s.queued = s.link.batches, 0
	}
	return min(s.credit, share-s.queued, maxPayload)
}

// spend accounts for a payload that was queued.
func (s *Stream) spend(n int) {
	s.credit -= n
	if s.queued += n; s.queued == share {
		s.link.waiting = append(s.link.waiting, s)
	}
	if s.consumed > 0 { // it travels for free, so requests and responses cause no packets for credit
		s.returnCredit()
	}
}

// send sends the queue: in the loop together with what other streams add in this round, and
// from a goroutine at once, which saves waking the loop.
func (s *Stream) send() {
	switch l := s.link; {
	case l.stalled:
	case s.ready != nil || s.splice != nil:
		l.schedule()
	default:
		l.flush()
	}
}
