package http2

import (
	"cmp"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/protocol/http1/translate"
)

// maxInterim is the maximum number of unread interim responses.
const maxInterim = 100

// stream is one request with its response. The connection's lock guards it.
type stream struct {
	m  *mux
	id uint32
	p  *pipe // that uses it

	in            translate.Incoming
	err           error // why it ended early
	sent          bool  // this side has ended it
	received      bool  // the other side has ended it
	sendWindow    int64 // for the sent body
	receiveWindow int64 // for the received body
	unread        int64 // received bytes that were not read
	consumed      int64 // bytes that were read and not returned to the peer's window
	hasHead       bool  // the head has arrived
	interim       int   // number of interim responses

	small []byte // small frames of the body that follow p.in, see minChunk
}

// failLocked ends a stream early.
func (s *stream) failLocked(err error) {
	if s.err == nil {
		s.err = err
	}
	if s.p != nil {
		s.p.wakeLocked(&s.p.rd)
		s.p.wakeLocked(&s.p.wr)
	}
}

// dataLocked receives a piece of the body. size is its share of the window, with padding.
func (s *stream) dataLocked(data []byte, size int64, end bool) error {
	m := s.m
	if s.received || !s.hasHead {
		m.consumeLocked(size)
		return http2.StreamError{StreamID: s.id, Code: http2.ErrCodeStreamClosed}
	}
	if s.receiveWindow -= size; s.receiveWindow < 0 {
		m.consumeLocked(size)
		return http2.StreamError{StreamID: s.id, Code: http2.ErrCodeFlowControl}
	}
	p := s.p
	s.unread += size
	if err := s.bufferLocked(data, end); err != nil {
		return malformed(s.id, err)
	}
	if size > int64(len(data)) || len(data) == 0 { // padding and empty frames are not read
		s.consumeLocked(size - int64(len(data)))
	}
	if end {
		s.endReceiveLocked()
	}
	p.wakeLocked(&p.rd)
	return nil
}

// trailersLocked receives the header section that ends a body.
func (s *stream) trailersLocked(b *block, pass bool) error {
	if s.received {
		return http2.StreamError{StreamID: s.id, Code: http2.ErrCodeStreamClosed}
	}
	s.joinSmallLocked()
	var err error
	if s.p.in, err = s.in.Trailers(s.p.in, &b.Section, pass); err != nil {
		return malformed(s.id, err)
	}
	s.endReceiveLocked()
	s.p.wakeLocked(&s.p.rd)
	return nil
}

// respond handles a header section of a response: an interim one, the head, or the
// trailers.
func (s *stream) respond(b *block) error {
	if s.hasHead {
		return s.trailersLocked(b, true)
	}
	in, interim, bad := s.in.Response(s.p.in, &b.Section)
	if interim {
		s.interim++
	}
	if bad != nil || s.interim > maxInterim {
		s.m.resetLocked(s, http2.ErrCodeProtocol, cmp.Or(bad, translate.ErrResponse))
		return nil
	}
	s.p.in, s.hasHead = in, !interim
	if b.End {
		s.endReceiveLocked()
	}
	s.p.wakeLocked(&s.p.rd)
	return nil
}

func (s *stream) endReceiveLocked() {
	s.received = true
	if s.sent {
		s.m.removeLocked(s)
	}
}

func (s *stream) endSendLocked() {
	s.sent = true
	if s.received {
		s.m.removeLocked(s)
	}
}

func (s *stream) consumeLocked(n int64) {
	s.unread -= n
	s.consumed += n
	if !s.received && s.err == nil && s.consumed >= s.m.limit.stream/4 {
		s.m.windowLocked(s.id, s.consumed)
		s.receiveWindow += s.consumed
		s.consumed = 0
	}
	s.m.consumeLocked(n)
}

// consumeLocked returns bytes to the window of the connection.
func (m *mux) consumeLocked(n int64) {
	if m.consumed += n; m.consumed >= m.limit.connection/4 && m.err == nil {
		m.windowLocked(0, m.consumed)
		m.receiveWindow += m.consumed
		m.consumed = 0
	}
}

func malformed(id uint32, why error) error {
	return http2.StreamError{StreamID: id, Code: http2.ErrCodeProtocol, Cause: why}
}
