package http2

import (
	"net"
	"time"
)

// input is what has arrived and was not handled yet. A frame is handled when it has arrived as
// a whole, so that its reader never waits within one.
type input struct {
	nc   net.Conn
	buf  []byte // buf[r:w] was not handled
	r, w int
	size int       // the usual length of buf
	last time.Time // when something arrived
}

// Read implements io.Reader for a Framer. What it asks for has arrived.
func (in *input) Read(p []byte) (int, error) {
	n := copy(p, in.buf[in.r:in.w])
	in.r += n
	return n, nil
}

func (in *input) buffered() int { return in.w - in.r }

// next returns the length of the next frame, or of its head if that has not arrived. Of a frame
// that is too large only the head is read.
func (in *input) next() int {
	if in.buffered() < frameHead {
		return frameHead
	}
	b := in.buf[in.r:]
	if n := int(b[0])<<16 | int(b[1])<<8 | int(b[2]); n <= maxFrame {
		return frameHead + n
	}
	return frameHead
}

// fill reads once. The buffer then has space for n unhandled bytes.
func (in *input) fill(n int) error {
	if in.r == in.w {
		in.r, in.w = 0, 0
	}
	if in.r+n > len(in.buf) {
		buf := in.buf
		if n > len(buf) {
			buf = make([]byte, max(n, in.size))
		}
		in.w = copy(buf, in.buf[in.r:in.w])
		in.r, in.buf = 0, buf
	}
	got, err := in.nc.Read(in.buf[in.w:])
	if in.w += got; got > 0 {
		in.last = time.Now()
		return nil // the next call returns the error
	}
	return err //nolint:wrapcheck // the caller distinguishes kinds of errors
}

// shrink frees the buffer if it is empty.
func (in *input) shrink() {
	if in.r == in.w {
		in.buf, in.r, in.w = nil, 0, 0
	}
}
