package wire

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
)

const (
	// maxHandshake bounds what an agent reads before it has checked the certificate.
	maxHandshake = 32 << 10

	recordHead = 5 // type 1, version 2, length 2
	maxRecord  = recordHead + 16<<10 + 256
)

var errLongHandshake = errors.New("the handshake is too long")

// sealedConn is an encrypted connection. One goroutine reads from it, and one
// writes.
type sealedConn struct {
	*tls.Conn
	socket *socket
	named  bool // certificates name members
}

// Read decrypts as much as has come and fits, so that what was sent together is
// handled together.
func (c *sealedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for err == nil && n < len(b) && c.socket.canRead() {
		var more int
		more, err = c.Conn.Read(b[n:])
		n += more
	}
	if n > 0 {
		return n, nil // an error comes again
	}
	return 0, err
}

// Write sends all of b, and what put has left.
func (c *sealedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil {
		return n, err
	}
	return n, c.socket.flush()
}

// put encrypts all of b and sends what the kernel takes without waiting. It
// reports whether that was all; if not, the next Write sends the rest.
func (c *sealedConn) put(b []byte) (done bool, err error) {
	if _, err := c.Conn.Write(b); err != nil {
		return false, err
	}
	return c.socket.tryFlush(), nil
}

// CloseWrite ends this direction of the connection.
func (c *sealedConn) CloseWrite() error {
	c.socket.collect(false)
	return c.Conn.CloseWrite()
}

// Close closes the connection without an alert, which the other end may never read.
func (c *sealedConn) Close() error { return c.socket.Close() }

// NetConn returns the connection below.
func (c *sealedConn) NetConn() net.Conn { return c.socket.Conn }

// Use replaces the connection below by a form of it that does not wait. Write then takes all bytes.
// If it returns netloop.ErrAgain, empty writes send the rest.
func (c *sealedConn) Use(nc net.Conn) {
	c.socket.Conn = nc
	c.socket.readFrom(nc)
	c.socket.try = func(p []byte) int {
		n, _ := nc.Write(p) // writing the rest returns the error
		return n
	}
}

// socket is what TLS reads from and writes to. It reads much at a time and hands
// out one record after the other, and it collects the records of one write, so
// that they leave with one system call.
type socket struct {
	net.Conn
	in            *frameReader     // of which only the buffer is used here
	rest          int              // bytes of the record that is being handed out
	next          io.Reader        // what TLS reads directly after those; nil: it reads from in
	try           func([]byte) int // writes as much as goes without waiting; nil where that is not possible
	handshakeLeft int              // bytes that the handshake may still have; -1: it is over

	mu   sync.Mutex // guards all below: TLS writes an alert when reading fails
	hold bool       // collect what is written
	out  []byte
}

func newSocket(conn net.Conn) *socket {
	s := &socket{Conn: conn, in: newFrameReader(conn, largeBuffer-4), handshakeLeft: maxHandshake}
	tcp, ok := conn.(*net.TCPConn)
	if !ok || !canTry {
		return s
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		r := &rawReader{raw: raw}
		r.once = r.try
		w := &rawWriter{raw: raw}
		w.once = w.try
		s.in.src, s.try = r, w.write
	}
	return s
}

// established says that the handshake is over.
func (s *socket) established() {
	s.handshakeLeft = -1
	s.collect(true)
}

// collect says whether what is written waits for a flush.
func (s *socket) collect(hold bool) {
	s.mu.Lock()
	s.hold = hold
	s.mu.Unlock()
}

// record returns the length of the record at the front of the buffer; ok is false
// while some of it is missing. What cannot be a record is for TLS to refuse.
func (s *socket) record() (n int, ok bool) {
	have := s.in.buf[s.in.start:s.in.end]
	if len(have) < recordHead {
		return 0, false
	}
	n = recordHead + int(binary.BigEndian.Uint16(have[3:]))
	if have[1] != 3 || n > maxRecord {
		return len(have), true
	}
	return n, n <= len(have)
}

// canRead reports whether TLS can read a record, or find that there is none, without
// waiting.
func (s *socket) canRead() bool {
	_, ok := s.record()
	return ok || s.next != nil
}

// readFrom has TLS read from src, which never waits, after what the buffer has.
func (s *socket) readFrom(src io.Reader) {
	s.rest, s.next = s.in.end-s.in.start, src
}

// Read implements net.Conn for TLS. Where reading may wait, it never goes beyond the end
// of a record.
func (s *socket) Read(p []byte) (int, error) {
	if s.rest == 0 && s.next != nil {
		return s.next.Read(p)
	}
	for s.rest == 0 {
		if n, ok := s.record(); ok {
			s.rest = n
			break
		}
		before := s.in.end - s.in.start
		if err := s.in.fill(); err == io.ErrUnexpectedEOF {
			s.rest = before // half a record, which is for TLS to refuse
			break
		} else if err != nil {
			return 0, err
		}
		if s.handshakeLeft >= 0 {
			if s.handshakeLeft -= s.in.end - s.in.start - before; s.handshakeLeft < 0 {
				return 0, errLongHandshake
			}
		}
	}
	n := copy(p, s.in.buf[s.in.start:s.in.start+s.rest])
	s.in.start += n
	s.rest -= n
	return n, nil
}

// Write implements net.Conn for TLS, which writes one record at a time.
func (s *socket) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hold {
		n := 0
		if len(s.out) == 0 && len(p) < 16<<10 && s.try != nil {
			n = s.try(p) // it is not full, so no other follows
		}
		s.out = append(s.out, p[n:]...)
		return len(p), nil
	}
	return s.Conn.Write(p)
}

func (s *socket) tryFlush() (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.out) == 0 {
		return true
	}
	if s.try == nil {
		return false
	}
	s.sent(s.try(s.out))
	return len(s.out) == 0
}

// flush waits until everything has left.
func (s *socket) flush() error {
	if s.tryFlush() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.Conn.Write(s.out)
	s.sent(n)
	return err
}

func (s *socket) sent(n int) {
	rest := copy(s.out, s.out[n:])
	if s.out = s.out[:rest]; rest == 0 && cap(s.out) > 2*largeBuffer {
		s.out = nil // a large buffer is not kept after a burst
	}
}

// rawWriter writes to a descriptor what it takes without waiting.
type rawWriter struct {
	raw  syscall.RawConn
	once func(fd uintptr) bool
	buf  []byte // what once writes
	n    int    // how much it has written
}

// write returns no error: writing the rest will return it.
func (w *rawWriter) write(b []byte) int {
	w.buf, w.n = b, 0
	err := w.raw.Write(w.once)
	w.buf = nil
	if err != nil {
		return 0
	}
	return w.n
}

func (w *rawWriter) try(fd uintptr) bool {
	w.n = tryWrite(fd, w.buf)
	return true // never wait for the descriptor to be ready
}
