package http2

import "slices"

// Flow control counts the bytes of a body. This file keeps the memory for them near that count,
// whatever the size of the frames and the pace of the reader.

// minChunk is the size to which small frames are joined while nobody reads. A chunk of one byte
// takes six.
const minChunk = 512

// bufferLocked keeps a piece of the body for the pipe's reader.
func (s *stream) bufferLocked(data []byte, end bool) (err error) {
	p := s.p
	if s.in.IsChunked() && !end && len(s.small)+len(data) < minChunk && len(p.in)-p.r >= minChunk {
		s.small = append(s.small, data...)
		return nil
	}
	if p.r > len(p.in)/2 { // a slow reader never reaches the end, where the buffer starts over
		p.in, p.r = p.in[:copy(p.in, p.in[p.r:])], 0
	}
	s.joinSmallLocked()
	p.in, err = s.in.Data(p.in, data, end)
	return err //nolint:wrapcheck // it says what is wrong with the body
}

// joinSmallLocked makes one chunk of the small frames that wait.
func (s *stream) joinSmallLocked() {
	if len(s.small) > 0 {
		s.p.in, _ = s.in.Data(s.p.in, s.small, false) // only a body with a length can be wrong
		s.small = s.small[:0]
	}
}

// readLocked moves buffered bytes to b, and opens the peer's window for them.
func (s *stream) readLocked(b []byte) int {
	p, m := s.p, s.m
	s.joinSmallLocked()
	n := copy(b, p.in[p.r:])
	p.r += n
	left := len(p.in) - p.r
	switch {
	case cap(p.in) > max(maxFrame, 4*left) && int64(len(m.streams))*m.limit.stream > m.limit.connection:
		// Many streams could fill their windows in turn, and each keep a large buffer.
		p.in, p.r = slices.Concat(p.in[p.r:]), 0
	case left == 0:
		p.in, p.r = p.in[:0], 0
	}
	// Headers and chunk sizes are read too, but the peer has spent no window on them.
	s.consumeLocked(max(0, s.unread-int64(left)))
	return n
}

// isUploading reports whether more of a request's body is to come. Its buffer stays also when it is
// empty: growing a new one for each window would leave more garbage than the body has bytes.
func (p *pipe) isUploading() bool {
	_, server := p.host.(*Server)
	return server && p.s != nil && !p.s.received && !p.s.in.IsTunnel()
}

// exceedsShare reports whether an upload's buffer is too large to keep while it waits among many
// streams. Empty buffers count against no window, so these streams share a quarter of one.
func (p *pipe) exceedsShare() bool {
	if !p.isUploading() {
		return false
	}
	m := p.s.m
	share := m.limit.connection / 4 / int64(max(1, len(m.streams)))
	return share < maxFrame && int64(cap(p.in)) > share
}
