package fastcgi

import (
	"encoding/binary"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// The record types that a responder needs (FastCGI 1.0, section 8).
const (
	typeBegin  = 1
	typeEnd    = 3
	typeParams = 4
	typeStdin  = 5
	typeStdout = 6
	typeStderr = 7
)

const (
	version    = 1
	requestID  = 1 // a connection has one request
	headerLen  = 8
	endLen     = 8 // of the content of typeEnd
	maxContent = 1<<16 - 1
)

// beginResponder asks the server to respond to a request, and to close the connection afterwards.
const beginResponder = "\x00\x01\x00\x00\x00\x00\x00\x00"

var errRecord = &http1.Error{Reason: "the response is not FastCGI: check the service's protocol"}

// appendRecord appends one record. Without content it ends the stream of its type.
func appendRecord[T string | []byte](dst []byte, kind byte, content T) []byte {
	dst = append(dst, version, kind, 0, requestID, byte(len(content)>>8), byte(len(content)), 0, 0)
	return append(dst, content...)
}

// recordReader finds the content of records in bytes that arrive in any pieces.
type recordReader struct {
	header  [headerLen]byte
	have    int // bytes of the header
	content int // bytes that the record has left
	padding int
}

// kind returns the type of the record whose content next has returned.
func (r *recordReader) kind() byte { return r.header[1] }

// next consumes some of p, and returns it if it is content.
func (r *recordReader) next(p []byte) (content, rest []byte, err error) {
	switch {
	case r.content > 0:
		n := min(r.content, len(p))
		r.content -= n
		return p[:n], p[n:], nil
	case r.padding > 0:
		n := min(r.padding, len(p))
		r.padding -= n
		return nil, p[n:], nil
	}
	n := copy(r.header[r.have:], p)
	if r.have += n; r.have < headerLen {
		return nil, nil, nil
	}
	r.have, r.content, r.padding = 0, int(binary.BigEndian.Uint16(r.header[4:])), int(r.header[6])
	known := r.kind() == typeStdout || r.kind() == typeStderr || r.kind() == typeEnd && r.content == endLen
	if !known || r.header[0] != version || binary.BigEndian.Uint16(r.header[2:]) != requestID {
		return nil, nil, errRecord
	}
	return nil, p[n:], nil
}
