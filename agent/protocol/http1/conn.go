package http1

import (
	"bytes"
	"errors"
	"io"
	"net"
	"time"

	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// Limits are the limits for the head of a message.
type Limits struct {
	Head int           // bytes, including the first line
	Time time.Duration // from the first byte to the last; 0: only the read deadline counts

	Since time.Time // the result of HeadSince, if a part of the head had arrived

	Untidy bool // lines may end without CR, for Response.ParseUntidy
}

// Conn is a network connection with a receive buffer. One goroutine at a time may read from
// it and one may write; any may set deadlines.
type Conn struct {
	net.Conn
	// Expires is when a pool stops using the connection for new requests. Zero means never.
	Expires time.Time

	buf  []byte
	r, w int // buf[r:w] is unconsumed
	held int // buf[:held] ends with the last head; it is valid until the next ReadHead or Release
	head int // the length of that head
	size int // normal size of buf

	read, write timer
	probe       probe

	unsent    []byte    // see Unsent
	got, sent int64     // bytes received and written so far
	partial   time.Time // when the last head began to arrive, if it arrived in several pieces
}

// NewConn gives nc a receive buffer of size bytes, which grows for larger
// heads and shrinks again.
func NewConn(nc net.Conn, size int) *Conn {
	c := &Conn{Conn: nc, buf: make([]byte, size), size: size}
	c.probe.init(nc)
	return c
}

// NewUnbuffered returns a Conn without a receive buffer: see SetBuffer.
func NewUnbuffered(nc net.Conn, size int) *Conn { return &Conn{Conn: nc, size: size} }

// SetBuffer sets the receive buffer of a Conn that has none.
func (c *Conn) SetBuffer(buf []byte) { c.buf = buf }

// HasBuffer reports whether there is a receive buffer.
func (c *Conn) HasBuffer() bool { return c.buf != nil }

// TakeBuffer removes and returns the receive buffer. It must not have unconsumed bytes.
func (c *Conn) TakeBuffer() []byte {
	buf := c.buf
	c.buf, c.r, c.w, c.held = nil, 0, 0, 0
	return buf
}

// Quiet reports whether an idle connection has nothing to read: neither its end nor
// unexpected bytes. Otherwise it cannot carry another request.
func (c *Conn) Quiet() bool {
	if q, ok := c.Conn.(interface{ Quiet() bool }); ok {
		return q.Quiet()
	}
	return !c.probe.readable()
}

// Replace replaces nc by another form of the same network connection. size is the normal
// size of the receive buffer.
func (c *Conn) Replace(nc net.Conn, size int) {
	c.Conn, c.size = nc, size
	c.read, c.write, c.probe = timer{}, timer{}, probe{}
	c.probe.init(nc)
}

// Rewind lets the next ReadHead return the last head again.
func (c *Conn) Rewind() { c.r, c.held = c.held-c.head, 0 }

// Buffered returns how many received bytes are unconsumed.
func (c *Conn) Buffered() int { return c.w - c.r }

// Consumed returns how many bytes were received and consumed so far.
func (c *Conn) Consumed() int64 { return c.got - int64(c.w-c.r) }

// Sent returns how many bytes were written so far.
func (c *Conn) Sent() int64 { return c.sent }

// AddSent counts bytes that were written to the network connection directly.
func (c *Conn) AddSent(n int64) { c.sent += n }

// Write implements net.Conn, and counts the bytes. If it returns netloop.ErrAgain, Unsent has to be written next.
func (c *Conn) Write(p []byte) (n int, err error) {
	n, err = c.Conn.Write(p)
	c.sent += int64(n)
	if !errors.Is(err, netloop.ErrAgain) {
		c.unsent = nil
		return n, err
	}
	if c.unsent == nil {
		c.unsent = []byte{}
	}
	c.unsent = append(c.unsent[:0], p[n:]...)
	return n, err
}

// Unsent returns what the last write has left on a connection that does not wait. That can be empty, if the
// connection itself keeps the rest. It is nil if nothing is left.
func (c *Conn) Unsent() []byte { return c.unsent }

// Clear forgets what was not consumed, and what was not sent.
func (c *Conn) Clear() { c.r, c.unsent = c.w, nil }

// HeadSince returns when the first bytes of the last head arrived. It returns the zero time
// if the head arrived in one piece.
func (c *Conn) HeadSince() time.Time { return c.partial }

// Peek returns the unconsumed bytes; they are valid until the next read.
func (c *Conn) Peek() []byte { return c.buf[c.r:c.w] }

// Discard consumes n of the unconsumed bytes.
func (c *Conn) Discard(n int) { c.r += n }

// Release frees the space of the last head.
func (c *Conn) Release() { c.held = 0 }

// ReadHead returns the next message head, up to and with its empty line. It refuses lines
// that do not end in CRLF, unless Limits.Untidy is set; Parse checks the rest. It skips a few empty lines before the
// head. The result is valid until the next ReadHead or Release.
//
// ErrClosed means that the other side closed before the first byte. After a timeout,
// Buffered has the bytes that have arrived.
func (c *Conn) ReadHead(lim Limits) ([]byte, error) {
	c.held, c.partial = 0, lim.Since
	if c.r == c.w {
		c.r, c.w = 0, 0
		if len(c.buf) == 0 || len(c.buf) > 4*c.size {
			c.buf = make([]byte, c.size)
		}
	}
	at := headScan{next: c.r, line: c.r}
	for timed := false; ; {
		end, err := c.scan(&at, lim.Untidy)
		switch {
		case err != nil:
			return nil, err
		case end-c.r > lim.Head, end == 0 && c.w-c.r > lim.Head:
			if at.first > lim.Head || at.line == c.r {
				return nil, ErrLineSize
			}
			return nil, ErrHeadSize
		case end > 0:
			head := c.buf[c.r:end:end]
			c.r, c.held, c.head = end, end, len(head)
			return head, nil
		}
		if c.w > c.r && !timed {
			timed = true
			if c.partial.IsZero() {
				c.partial = time.Now()
			}
			if lim.Time > 0 {
				c.ReadWithin(c.partial, lim.Time)
			}
		}
		if c.w == len(c.buf) {
			moved := c.room(lim.Head + 1)
			at.next, at.line = at.next-moved, at.line-moved
		}
		n, err := c.Conn.Read(c.buf[c.w:])
		c.w += n
		c.got += int64(n)
		switch {
		case n > 0 || err == nil:
		case !errors.Is(err, io.EOF):
			return nil, err
		case c.w == c.r:
			return nil, ErrClosed
		default:
			return nil, io.ErrUnexpectedEOF
		}
	}
}

// headScan is the progress of the search for the end of a head.
type headScan struct {
	next  int // the first byte that was not searched
	line  int // the beginning of its line
	first int // length of the first line, once it is complete
	empty int // number of empty lines before it
}

// scan searches the buffered bytes, and returns the end of the head, or 0 if that has not
// arrived.
func (c *Conn) scan(at *headScan, untidy bool) (end int, err error) {
	for {
		nl := bytes.IndexByte(c.buf[at.next:c.w], '\n')
		if nl < 0 {
			at.next = c.w
			return 0, nil
		}
		end := at.next + nl + 1
		length := end - at.line
		if length < 2 || c.buf[end-2] != '\r' {
			if !untidy {
				return 0, ErrLineFeed
			}
			length++ // as if it had its CR
		}
		switch {
		case length > 2 && at.first == 0:
			at.first = length
		case length > 2:
		case at.first > 0:
			return end, nil
		default: // an empty line before the first line
			if at.empty++; at.empty > 4 {
				return 0, ErrRequestLine
			}
			c.r = end
		}
		at.next, at.line = end, end
	}
}

// room makes space behind the unconsumed bytes. It moves them to the front, or lets the
// buffer grow up to limit bytes and one more buffer. It returns how far the bytes moved.
func (c *Conn) room(limit int) int {
	if moved := c.r - c.held; moved > 0 {
		copy(c.buf[c.held:], c.buf[c.r:c.w])
		c.r, c.w = c.held, c.w-moved
		return moved
	}
	grown := make([]byte, min(2*len(c.buf), max(limit, len(c.buf))+c.size))
	copy(grown, c.buf[:c.w])
	c.buf = grown
	return 0
}

// Abort closes the connection without the closing message of TLS, which might block.
func (c *Conn) Abort() {
	c.Below().Close()
	c.Close()
}

// Below returns the connection below TLS.
func (c *Conn) Below() net.Conn {
	nc := c.Conn
	for {
		t, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return nc
		}
		nc = t.NetConn()
	}
}

// Fill reads once and appends the result to the unconsumed bytes. It returns
// io.ErrShortBuffer if there is no space.
func (c *Conn) Fill() error {
	if c.r == c.w {
		c.r, c.w = c.held, c.held
	}
	if c.w == len(c.buf) {
		if c.r == c.held && c.w > c.r { // a head alone may fill the buffer
			return io.ErrShortBuffer
		}
		c.room(0)
	}
	n, err := c.Conn.Read(c.buf[c.w:])
	c.w += n
	c.got += int64(n)
	if n > 0 {
		return nil
	}
	return err
}

// space returns how much Fill could read if there were no unconsumed bytes.
func (c *Conn) space() int { return len(c.buf) - c.held }

// unread returns bytes that were read after the end of a body.
func (c *Conn) unread(p []byte) {
	if c.r == c.w {
		c.r, c.w = c.held, c.held
	}
	for len(c.buf)-c.w < len(p) {
		c.room(c.w + len(p))
	}
	c.w += copy(c.buf[c.w:], p)
}

// timer is the last deadline, so that not every call has to set one.
type timer struct {
	set time.Time
	d   time.Duration
}

// due reports whether the deadline has to be set to d from now. It does not while less than
// a quarter of the last one is used up.
func (t *timer) due(now time.Time, d time.Duration) bool {
	if t.d == d && (d == 0 || now.Sub(t.set) < d/4) {
		return false
	}
	t.set, t.d = now, d
	return true
}

// ReadWithin limits reads to d from now, or to at least three quarters of it; 0 removes the
// limit. To set the same limit again costs little.
func (c *Conn) ReadWithin(now time.Time, d time.Duration) {
	if c.read.due(now, d) {
		c.SetReadDeadline(deadline(now, d)) // fails only if the connection is closed, and then the read fails, too
	}
}

// WriteWithin is ReadWithin for writes.
func (c *Conn) WriteWithin(now time.Time, d time.Duration) {
	if c.write.due(now, d) {
		c.SetWriteDeadline(deadline(now, d))
	}
}

func deadline(now time.Time, d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return now.Add(d)
}

// Interrupt makes the present read, or the next one, return a deadline error. Any goroutine
// may call it. The reader calls Resume before it reads again.
func (c *Conn) Interrupt() { c.SetReadDeadline(time.Unix(1, 0)) }

// Resume undoes Interrupt.
func (c *Conn) Resume() {
	c.read = timer{}
	c.SetReadDeadline(time.Time{})
}

// LimitWrite limits the present write, or the next one, to d, whatever WriteWithin has set.
// Any goroutine may call it. The writer calls ResumeWrite before it continues.
func (c *Conn) LimitWrite(d time.Duration) { c.SetWriteDeadline(time.Now().Add(d)) }

// ResumeWrite undoes LimitWrite.
func (c *Conn) ResumeWrite() {
	c.write = timer{}
	c.SetWriteDeadline(time.Time{})
}

// HangUp is CloseWrite, also below TLS. Servers that only ask the kernel whether their client has left, as nginx
// does, miss the closing message of TLS.
func (c *Conn) HangUp() error {
	err := c.CloseWrite()
	if _, secure := c.Conn.(interface{ NetConn() net.Conn }); secure {
		return closeWrite(c.Below())
	}
	return err
}

// CloseWrite closes this side's half of the connection.
func (c *Conn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(nc net.Conn) error {
	if hc, ok := nc.(interface{ CloseWrite() error }); ok {
		return hc.CloseWrite()
	}
	return nc.Close()
}
