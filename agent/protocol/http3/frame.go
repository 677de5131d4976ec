package http3

import (
	"errors"
	"io"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
)

// Types of frames (RFC 9114, section 7.2).
const (
	frameData     = 0x0
	frameHeaders  = 0x1
	frameCancel   = 0x3 // of a push
	frameSettings = 0x4
	framePush     = 0x5
	frameGoAway   = 0x7
	frameMaxPush  = 0xd
)

// Types of unidirectional streams.
const (
	streamControl = 0x0
	streamPush    = 0x1
	streamEncoder = 0x2 // of QPACK
	streamDecoder = 0x3
)

// Settings.
const (
	settingHead    = 0x6 // the largest header section
	settingConnect = 0x8 // clients may open tunnels for WebSockets (RFC 9220)
)

// Error codes (RFC 9114, section 8.1, and RFC 9204, section 6).
const (
	codeNone          = 0x100
	codeInternal      = 0x102
	codeCreation      = 0x103
	codeClosed        = 0x104
	codeUnexpected    = 0x105
	codeFrame         = 0x106
	codeExcessive     = 0x107
	codeNoSettings    = 0x10a
	codeRejected      = 0x10b
	codeCancelled     = 0x10c
	codeMessage       = 0x10e
	codeConnect       = 0x10f
	codeDecompression = 0x200
)

// connectionError ends the whole connection with a code.
type connectionError quic.ApplicationErrorCode

// Error implements error.
func (e connectionError) Error() string { return "the client breaks the rules of HTTP/3" }

// frameReader reads frames piece by piece. After a deadline it continues where it was.
type frameReader struct {
	r      io.Reader
	head   []byte // what has arrived of type and length
	inside bool   // a frame has begun
	fresh  bool   // and nothing of it was read
	kind   uint64
	left   uint64 // of the frame
}

// next reads type and length of the next frame. It returns io.EOF if there is none.
func (f *frameReader) next() error {
	var one [1]byte
	for {
		n, err := f.r.Read(one[:])
		switch {
		case n == 0 && errors.Is(err, io.EOF) && len(f.head) > 0:
			return connectionError(codeFrame)
		case n == 0 && err != nil:
			return err //nolint:wrapcheck // the reader needs to know deadlines
		}
		f.head = append(f.head, one[:n]...)
		kind, used, err := quicvarint.Parse(f.head)
		if err != nil {
			continue
		}
		left, _, err := quicvarint.Parse(f.head[used:])
		if err != nil {
			continue
		}
		f.kind, f.left, f.inside, f.fresh, f.head = kind, left, true, true, f.head[:0]
		return nil
	}
}

// piece reads the next part of the frame into space. After the last part, inside is false.
func (f *frameReader) piece(space []byte) ([]byte, error) {
	n := 0
	if f.left > 0 {
		var err error
		n, err = f.r.Read(space[:min(uint64(len(space)), f.left)])
		switch {
		case n == 0 && errors.Is(err, io.EOF):
			return nil, connectionError(codeFrame)
		case n == 0 && err != nil:
			return nil, err //nolint:wrapcheck // the reader needs to know deadlines
		}
	}
	f.left -= uint64(n)
	f.inside, f.fresh = f.left > 0, false
	return space[:n], nil
}

// appendFrame appends type and length of a frame.
func appendFrame(dst []byte, kind uint64, length int) []byte {
	return quicvarint.Append(quicvarint.Append(dst, kind), uint64(length))
}
