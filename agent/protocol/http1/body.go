package http1

import (
	"errors"
	"io"
)

// Body reads one message body for forwarding. It keeps the framing: the chunks of a chunked
// body are checked.
type Body struct {
	framing Framing
	left    int64
	done    bool
	chunks  chunkReader
}

// Begin starts a body. length counts only for Sized. Of a chunked body, the trailer fields
// that keep accepts are forwarded; with unframed set, the body is returned without its chunks.
func (b *Body) Begin(f Framing, length int64, unframed bool, keep func(name []byte) bool) {
	section := b.chunks.section[:0]
	*b = Body{framing: f, left: length, done: f == NoBody}
	b.chunks = chunkReader{unframed: unframed, keep: keep, section: section}
}

// Unframed returns how many bytes a chunked body has had so far, without its framing.
func (b *Body) Unframed() int64 { return b.chunks.data }

// Trailers returns the trailer fields of a body that was returned without its chunks.
func (b *Body) Trailers() []byte { return b.chunks.section }

// IsBetweenChunks reports whether the body is forwarded in chunks, and the last one so far is complete.
func (b *Body) IsBetweenChunks() bool {
	return b.framing == Chunked && !b.chunks.unframed && b.chunks.state == sizeStart
}

// Done reports whether the whole body was read.
func (b *Body) Done() bool { return b.done }

// Next returns the next piece of the body as it is forwarded, and whether it is the last
// one; a piece may be empty. It returns bytes that c has already, or reads once: into big
// if that has more space than c. The piece is valid until the next call.
//
// io.ErrUnexpectedEOF means that the other side closed within the body; an
// *Error that it is malformed.
func (b *Body) Next(c *Conn, big []byte) (piece []byte, done bool, err error) {
	if b.done {
		return nil, true, nil
	}
	if c.Buffered() > 0 {
		return b.buffered(c)
	}
	if len(big) <= c.space() || b.framing == Sized && b.left <= int64(c.space()) {
		if err := c.Fill(); err != nil {
			return nil, b.end(err), b.broken(err)
		}
		return b.buffered(c)
	}
	if b.framing == Sized && b.left < int64(len(big)) {
		big = big[:b.left]
	}
	n, err := c.Conn.Read(big)
	c.got += int64(n)
	if n == 0 && err != nil {
		return nil, b.end(err), b.broken(err)
	}
	piece, used, err := b.take(big[:n])
	if used < n {
		c.unread(big[used:n])
	}
	return piece, b.done, err
}

func (b *Body) buffered(c *Conn) ([]byte, bool, error) {
	piece, used, err := b.take(c.Peek())
	c.Discard(used)
	return piece, b.done, err
}

func (b *Body) take(p []byte) (piece []byte, used int, err error) {
	switch b.framing {
	case Sized:
		n := int(min(int64(len(p)), b.left))
		b.left -= int64(n)
		b.done = b.left == 0
		return p[:n], n, nil
	case Chunked:
		piece, used, err = b.chunks.step(p)
		for err == nil && used < len(p) && b.chunks.state != chunkDone { // step has returned early
			more, n, failed := b.chunks.step(p[used:])
			piece, used, err = append(piece, more...), used+n, failed
		}
		b.done = err == nil && b.chunks.state == chunkDone
		return piece, used, err
	}
	return p, len(p), nil
}

// end reports whether the end of the connection is the end of the body.
func (b *Body) end(err error) bool {
	b.done = b.framing == UntilClose && errors.Is(err, io.EOF)
	return b.done
}

func (b *Body) broken(err error) error {
	if !errors.Is(err, io.EOF) {
		return err
	}
	if b.framing == UntilClose {
		return nil
	}
	return io.ErrUnexpectedEOF
}
