package http1

import "bytes"

// The limits for the chunk extensions and the trailer section of one body.
const (
	maxExtensions = 16 << 10
	maxTrailer    = 64 << 10
)

type chunkState uint8

const (
	sizeStart chunkState = iota
	sizeDigits
	extension
	sizeLF
	dataBytes
	dataCR
	dataLF
	trailer
	chunkDone
)

// chunkReader checks a chunked body. It rewrites each received block in place: as chunks
// without extensions, or as plain data for a reader that does not support chunks.
type chunkReader struct {
	state    chunkState
	last     bool // the last chunk size was 0
	unframed bool
	digits   int
	left     uint64
	data     int64 // bytes of data so far
	extra    int
	section  []byte            // the trailer section so far; in the end only what is forwarded
	keep     func([]byte) bool // which trailer fields are forwarded; nil: none

	acceptsUntidy, wasUntidy bool // see untidy.go
}

// maxDigits is the most that a chunk size may have.
const maxDigits = 15

// step reads the part of p that belongs to the body, and returns what is forwarded. That is
// part of p, unless it has trailer fields. At a line feed without its CR, it returns early with a copy that has one.
func (c *chunkReader) step(p []byte) (out []byte, used int, err error) {
	o, i := 0, 0
	for i < len(p) && c.state != chunkDone {
		b := p[i]
		switch {
		case !c.acceptsUntidy:
		case c.skipPadding(b):
			i++
			continue
		case c.assumeCR(b) && !c.unframed: // p may have no room for it
			return append(p[:o:o], '\r'), i, nil
		}
		switch c.state {
		case sizeStart, sizeDigits:
			if v, ok := hex(b); ok {
				if c.digits++; c.digits > maxDigits {
					return p[:o], i, ErrChunk
				}
				c.left, c.state = c.left<<4|uint64(v), sizeDigits
				break
			}
			if c.state == sizeStart {
				return p[:o], i, ErrChunk
			}
			fallthrough
		case extension:
			if err := c.sizeEnd(b); err != nil {
				return p[:o], i, err
			}
			if c.state != sizeLF {
				i++
				continue
			}
		case sizeLF:
			if b != '\n' {
				return p[:o], i, ErrChunk
			}
			c.digits, c.last, c.state = 0, c.left == 0, dataBytes
			if c.last {
				c.state = trailer
			}
		case dataBytes:
			n := len(p) - i
			if uint64(n) > c.left {
				n = int(c.left)
			}
			if o != i {
				copy(p[o:], p[i:i+n])
			}
			o, i, c.left = o+n, i+n, c.left-uint64(n)
			c.data += int64(n)
			if c.left == 0 {
				c.state = dataCR
			}
			continue
		case dataCR:
			if b != '\r' {
				return p[:o], i, ErrChunk
			}
			c.state = dataLF
		case dataLF:
			if b != '\n' {
				return p[:o], i, ErrChunk
			}
			c.state = sizeStart
		case trailer:
			return c.trailers(p, o, i)
		}
		if !c.unframed {
			p[o] = b
			o++
		}
		i++
	}
	return p[:o], i, nil
}

// sizeEnd reads the bytes between the chunk size and the end of its line.
func (c *chunkReader) sizeEnd(b byte) error {
	switch {
	case b == '\r':
		c.state = sizeLF
		return nil
	case c.state == extension:
		if classes[b]&value == 0 {
			return ErrChunk
		}
	case b == ';':
		c.state = extension
	default:
		return ErrChunk
	}
	if c.extra++; c.extra > maxExtensions {
		return ErrChunk
	}
	return nil
}

// trailers collects the trailer section. At its end it appends the fields that are kept.
func (c *chunkReader) trailers(p []byte, o, i int) (out []byte, used int, err error) {
	if len(c.section) == 0 && bytes.HasPrefix(p[i:], []byte("\r\n")) { // there are none, as a rule
		if c.state = chunkDone; !c.unframed {
			o += copy(p[o:], "\r\n")
		}
		return p[:o], i + 2, nil
	}
	if c.section == nil {
		c.section = make([]byte, 0, 64) // enough for most
	}
	for i < len(p) {
		nl := bytes.IndexByte(p[i:], '\n')
		line := p[i:]
		if nl >= 0 {
			line = p[i : i+nl+1]
		}
		i += len(line)
		c.section = append(c.section, line...)
		if len(c.section) > maxTrailer {
			return p[:o], i, ErrTrailer
		}
		if nl < 0 {
			break
		}
		if c.acceptsUntidy {
			c.tidyTrailer()
		}
		if !bytes.HasSuffix(c.section, []byte("\r\n")) {
			return p[:o], i, ErrTrailer
		}
		if len(c.section) == 2 || bytes.HasSuffix(c.section, []byte("\n\r\n")) {
			c.state = chunkDone
			break
		}
	}
	if c.state != chunkDone {
		return p[:o], i, nil
	}
	kept := c.section[:0] // no field moves to the right
	for rest := c.section[:len(c.section)-2]; len(rest) > 0; {
		eol := bytes.IndexByte(rest, '\n')
		f, err := parseField(rest[:eol+1])
		if err != nil {
			return p[:o], i, ErrTrailer
		}
		if rest = rest[eol+1:]; f.mayTrail() && c.keep != nil && c.keep(f.Name) {
			kept = append(kept, f.Line...)
		}
	}
	c.section = kept
	if out = p[:o]; c.unframed {
		return out, i, nil
	}
	if i-o < len(kept)+2 { // a part of the section was in an earlier block
		out = append(make([]byte, 0, o+len(kept)+2), out...)
	}
	return append(append(out, kept...), "\r\n"...), i, nil
}

// mayTrail returns false for fields about framing, routing and forwarding: they count only
// in the head.
func (f *Field) mayTrail() bool { return f.Known == Other }

func hex(b byte) (v byte, ok bool) {
	switch {
	case b >= '0' && b <= '9':
		return b - '0', true
	case b >= 'a' && b <= 'f':
		return b - 'a' + 10, true
	case b >= 'A' && b <= 'F':
		return b - 'A' + 10, true
	}
	return 0, false
}

// AppendChunk appends one chunk with data, which must not be empty.
func AppendChunk(dst, data []byte) []byte {
	const digits = "0123456789abcdef"
	started := false
	for shift := 60; shift >= 0; shift -= 4 {
		if d := len(data) >> shift & 15; d != 0 || started {
			dst, started = append(dst, digits[d]), true
		}
	}
	dst = append(dst, "\r\n"...)
	dst = append(dst, data...)
	return append(dst, "\r\n"...)
}

// LastChunk ends a chunked body without trailers.
const LastChunk = "0\r\n\r\n"
