package translate

import (
	"bytes"
	"errors"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

var (
	// ErrBeyond means that something was written after the end of a message.
	ErrBeyond = errors.New("bytes beyond the message's end")
	// ErrNoTunnel means that there is no tunnel, or none any more.
	ErrNoTunnel = errors.New("only tunnels have halves")
)

// Stream is what a message is sent on.
type Stream interface {
	// SendHead sends the head of a message by Outgoing.Response or Outgoing.Request. rest is
	// the beginning of its body, and used how much of that was sent as well.
	SendHead(head, rest []byte) (used int, err error)
	SendData(b []byte, end bool) error
	// SendTrailers ends the message with the fields that Trailers encodes.
	SendTrailers(section []byte) error
}

// Fields encodes the fields of a header section.
type Fields interface {
	WriteField(name, value []byte) // keeps neither; names are in lower case
}

// Outgoing is what is sent on a stream. It is written as HTTP/1.1. The proxy itself writes
// it, so it is valid, but it arrives in pieces.
type Outgoing struct {
	state  state
	left   int64
	chunks dechunker
	head   []byte // the beginning of an incomplete head
	name   []byte // the lower-case name of the field that is being encoded
}

type state uint8

const (
	atHead state = iota
	inSized
	inChunks
	inTunnel
)

var headEnd = []byte("\r\n\r\n")

// Write sends a part of b, and returns its length.
func (o *Outgoing) Write(s Stream, b []byte) (used int, err error) {
	switch o.state {
	case inSized:
		n := min(int64(len(b)), o.left)
		if err := s.SendData(b[:n], n == o.left); err != nil {
			return 0, err
		}
		if o.left -= n; o.left == 0 {
			o.state = atHead
		}
		return int(n), nil
	case inChunks:
		data, n, done, err := o.chunks.next(b)
		if err != nil {
			return 0, err
		}
		if len(data) > 0 && string(b[n:]) == "\r\n"+http1.LastChunk {
			n, done = len(b), true // one frame for the data and the end
		}
		trailers := done && o.chunks.hasTrailers()
		if len(data) > 0 || done && !trailers {
			if err := s.SendData(data, done); err != nil {
				return 0, err
			}
		}
		if trailers {
			err = s.SendTrailers(o.chunks.section)
		}
		if done {
			o.state = atHead
		}
		return n, err
	case inTunnel:
		if err := s.SendData(b, false); err != nil {
			return 0, err
		}
		return len(b), nil
	}
	head, rest := b, []byte(nil)
	if len(o.head) > 0 {
		head = append(o.head, b...)
	}
	end := headLength(head)
	if end == 0 {
		o.head = append(o.head[:0], head...)
		return len(b), nil
	}
	head, rest = head[:end], head[end:]
	n, err := s.SendHead(head, rest)
	if err != nil {
		return 0, err
	}
	o.head = nil
	return len(b) - len(rest) + n, nil
}

// headLength returns the length of the head that b begins with, or 0 if that is not complete.
func headLength(b []byte) int {
	for at := 0; ; {
		eol := bytes.IndexByte(b[at:], '\n')
		if eol < 0 {
			return 0
		}
		if at += eol + 1; bytes.HasSuffix(b[:at], headEnd) {
			return at
		}
	}
}

// cutLine returns the first line of a head without its end, and the others.
func cutLine(b []byte) (line, rest []byte) {
	eol := bytes.IndexByte(b, '\n')
	return b[:eol-1], b[eol+1:]
}

// InTunnel reports whether a tunnel is open.
func (o *Outgoing) InTunnel() bool { return o.state == inTunnel }

// Response encodes the head of a response to a request. With end set there is no body, and
// the fields have to be sent even if there is an error.
func (o *Outgoing) Response(to *Incoming, head, rest []byte, f Fields) (end bool, used int, err error) {
	line, fields := cutLine(head)
	if len(line) < len("HTTP/1.1 200") {
		return false, 0, ErrBeyond
	}
	status := line[9:12]
	tunnel, final := to.IsTunnel(), status[0] != '1'
	switch {
	case string(status) == "101":
		if !tunnel {
			return false, 0, ErrBeyond
		}
		o.write(f, ":status", []byte("200"))
		o.writeFields(fields, f, false)
		o.state = inTunnel
		return false, 0, nil
	case tunnel && final:
		to.framing, to.remaining = sized, 0
		if status[0] == '2' { // with this status the tunnel would be open
			o.write(f, ":status", []byte("502"))
			return true, 0, ErrNoTunnel
		}
	}
	o.write(f, ":status", status)
	framing, length := o.writeFields(fields, f, final)
	switch {
	case !final:
		return false, 0, nil
	case string(status) == "204", string(status) == "304", to.Head:
		return true, 0, nil
	case framing == http1.UntilClose:
		return true, 0, ErrBeyond
	}
	end, used = o.body(framing, length, rest)
	return end, used, nil
}

// Request encodes the head of a request, whose first field is Host. With end set it has no
// body.
func (o *Outgoing) Request(scheme []byte, head, rest []byte, to Fields) (end bool, used int) {
	line, fields := cutLine(head)
	method, line, _ := bytes.Cut(line, []byte(" "))
	target, _, _ := bytes.Cut(line, []byte(" "))
	host, fields := cutLine(fields)
	o.write(to, ":method", method)
	o.write(to, ":scheme", scheme)
	if host := o.cutField(host); len(host) > 0 {
		o.write(to, ":authority", host)
	}
	o.write(to, ":path", target)
	framing, length := o.writeFields(fields, to, true)
	return o.body(framing, length, rest)
}

// writeFields encodes the field lines of a head, except for those about a single connection.
// It returns how the end of the body is found. A head before the final one of a response has no
// length, and may be that of a handshake.
func (o *Outgoing) writeFields(lines []byte, to Fields, final bool) (body http1.Framing, length int64) {
	body = http1.UntilClose
	for len(lines) > 2 {
		line, rest := cutLine(lines)
		value := o.cutField(line)
		lines = rest
		switch string(o.name) {
		case "connection", "keep-alive", "proxy-connection", "upgrade", "http2-settings":
			continue
		case "transfer-encoding":
			body = http1.Chunked
			continue
		case "content-length":
			body = http1.Sized
			length, _ = parseLength(string(value))
		}
		if name := o.name; final || string(name) != "content-length" && string(name) != "sec-websocket-accept" {
			to.WriteField(name, value)
		}
	}
	return body, length
}

// cutField sets o.name to the name in a field line. It returns the value without the spaces around it.
func (o *Outgoing) cutField(line []byte) (value []byte) {
	name, value, _ := bytes.Cut(line, []byte(":"))
	lower := append(o.name[:0], name...)
	for i, b := range lower {
		if b >= 'A' && b <= 'Z' {
			lower[i] = b | 0x20
		}
	}
	o.name = lower
	return http1.Trim(value)
}

// write encodes a pseudo-header field.
func (o *Outgoing) write(to Fields, name string, value []byte) {
	o.name = append(o.name[:0], name...)
	to.WriteField(o.name, value)
}

// body sets the state for the body after a head. It reports whether there is no body, and
// how much of rest belongs to the empty one.
func (o *Outgoing) body(f http1.Framing, length int64, rest []byte) (end bool, used int) {
	switch {
	case f == http1.Sized && length > 0:
		o.state, o.left = inSized, length
	case f == http1.Chunked:
		if string(rest) == http1.LastChunk {
			return true, len(rest)
		}
		o.state, o.chunks = inChunks, dechunker{section: o.chunks.section[:0]}
	default:
		return true, 0
	}
	return false, 0
}

// Trailers encodes the fields of a trailer section.
func (o *Outgoing) Trailers(section []byte, to Fields) { o.writeFields(section, to, true) }
