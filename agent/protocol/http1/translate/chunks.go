package translate

import "bytes"

// dechunker decodes a chunked body.
type dechunker struct {
	state   dechunk
	left    uint64
	line    int
	section []byte // the trailer section, with the empty line that ends it
}

type dechunk uint8

const (
	chunkSize dechunk = iota
	chunkExt
	chunkData
	chunkEnd
	chunkTrailer
)

// next returns the next data, which is part of p, and how much of p was used.
func (d *dechunker) next(p []byte) (data []byte, used int, done bool, err error) {
	for used < len(p) {
		b := p[used]
		switch d.state {
		case chunkSize, chunkExt:
			used++
			switch v := unhex(b); {
			case b == '\n':
				if d.line == 0 {
					return nil, used, false, errChunk
				}
				d.state, d.line = chunkData, 0
				if d.left == 0 {
					d.state = chunkTrailer
				}
			case d.state == chunkExt || b == '\r' || b == ';':
				d.state = chunkExt
			case v < 0 || d.line == 15:
				return nil, used, false, errChunk
			default:
				d.line++
				d.left = d.left<<4 | uint64(v)
			}
		case chunkData:
			n := int(min(d.left, uint64(len(p)-used)))
			if d.left -= uint64(n); d.left == 0 {
				d.state = chunkEnd
			}
			return p[used : used+n], used + n, false, nil
		case chunkEnd:
			used++
			if b == '\n' {
				d.state = chunkSize
			} else if b != '\r' {
				return nil, used, false, errChunk
			}
		case chunkTrailer:
			used++
			d.section = append(d.section, b)
			if b == '\n' && (len(d.section) == 2 || bytes.HasSuffix(d.section, headEnd)) {
				return nil, used, true, nil
			}
		}
	}
	return nil, used, false, nil
}

// hasTrailers reports whether the trailer section has any fields.
func (d *dechunker) hasTrailers() bool { return len(d.section) > 2 }

func unhex(b byte) int {
	switch {
	case b >= '0' && b <= '9':
		return int(b - '0')
	case b|0x20 >= 'a' && b|0x20 <= 'f':
		return int(b|0x20-'a') + 10
	}
	return -1
}
