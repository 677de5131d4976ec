package http3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"

	"github.com/rondel-project/rondel/agent/protocol/http1/translate"
)

const (
	// endWithin is how long a request without Content-Length may take to show whether it has a
	// body. Its end normally arrives with its head.
	endWithin = 200 * time.Millisecond
	// copyLimit is the largest piece of a body that is copied, to be sent with what precedes it.
	copyLimit = 4 << 10
	// retained is the size up to which buffers are used again.
	retained = 16 << 10
)

// transport is the part of a [quic.Stream] that a stream uses.
type transport interface {
	io.ReadWriteCloser
	CancelRead(quic.StreamErrorCode)
	CancelWrite(quic.StreamErrorCode)
	ReleaseStreamCredit()
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	Context() context.Context
}

// stream is an in-memory connection for one request. One goroutine may read and one may
// write.
type stream struct {
	c *Conn
	q transport

	// For the reader.
	frames   frameReader
	block    []byte // what has arrived of an encoded header section
	section  translate.Section
	in       translate.Incoming
	hasHead  bool
	received bool   // the whole request has arrived
	failure  error  // why it will not
	unread   []byte // received, as HTTP/1.1; unread[r:] was not read
	r        int

	// For the writer.
	out  translate.Outgoing
	fill []byte // frames for the next write
	enc  *qpack.Encoder
	head bytes.Buffer // the header section that is being encoded

	mu       sync.Mutex // guards the rest
	size     int        // of the header section, counted by c
	sent     bool       // the whole response was sent
	closed   bool
	spoiled  bool                 // the client has reset its side, or sent what is not acceptable
	reset    quic.StreamErrorCode // if Close has to reset the stream; 0: Close chooses the code
	readBy   time.Time            // the deadline for reads
	hurried  bool                 // the present read has an earlier one
	deadline chan struct{}        // closed when readBy changes, for a reader that waits; nil: none does
}

func newStream(c *Conn, q transport) *stream {
	return &stream{c: c, q: q, frames: frameReader{r: q}}
}

// Read returns what the client sent, as HTTP/1.1.
func (s *stream) Read(b []byte) (int, error) {
	for s.r == len(s.unread) {
		if s.unread, s.r = s.unread[:0], 0; cap(s.unread) > retained {
			s.unread = nil
		}
		if s.failure != nil {
			return 0, s.failure
		}
		if s.received || s.in.IsComplete() && s.isSent() {
			return 0, s.await()
		}
		if err := s.receive(b); err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				return 0, err
			}
			s.failure = s.fail(err)
		}
	}
	n := copy(b, s.unread[s.r:])
	s.r += n
	return n, nil
}

// receive reads the next part of the request. space is for bytes on their way.
func (s *stream) receive(space []byte) error {
	if !s.frames.inside {
		err := s.frames.next()
		if errors.Is(err, io.EOF) {
			return s.end()
		}
		if err != nil {
			return err
		}
	}
	if s.frames.fresh { // endsSoon may have read its beginning
		cost := emptyCost * (1 + int(min(s.frames.left/controlFrame, budgetBurst))) // HTTP/2 has no larger frames
		if (s.frames.left == 0 || s.frames.kind > frameHeaders) && !s.c.spare.AllowN(time.Now(), cost) {
			return connectionError(codeExcessive)
		}
		switch s.frames.kind {
		case frameData:
			if !s.hasHead {
				return connectionError(codeUnexpected)
			}
		case frameHeaders:
			s.block = s.block[:0]
			if s.frames.left > uint64(s.c.opt.Head) {
				return s.refuse(int(min(s.frames.left, 1<<30)))
			}
			if !s.c.countHead(s, s.section.Size+int(s.frames.left)) {
				return s.reject()
			}
		case frameSettings, frameGoAway, frameCancel, framePush, frameMaxPush, 0x2, 0x6, 0x8, 0x9: // the last are HTTP/2's
			return connectionError(codeUnexpected)
		}
	}
	piece, err := s.frames.piece(space)
	if err != nil {
		return err
	}
	switch s.frames.kind {
	case frameData:
		s.unread, err = s.in.Data(s.unread, piece, false)
		return err //nolint:wrapcheck // it says what is wrong with the request
	case frameHeaders:
		if s.block = append(s.block, piece...); !s.frames.inside {
			return s.decode()
		}
	}
	return nil
}

// end handles the end of the request.
func (s *stream) end() (err error) {
	if !s.hasHead {
		return io.ErrUnexpectedEOF
	}
	s.received = true
	s.unread, err = s.in.Data(s.unread, nil, true)
	return err //nolint:wrapcheck // it says what is wrong with the request
}

// decode handles a header section: the head or the trailers.
func (s *stream) decode() error {
	s.section.Begin(s.c.opt.Head)
	next := s.c.qpack.Decode(s.block)
	for {
		f, err := next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return connectionError(codeDecompression)
		}
		s.section.Add(f.Name, f.Value)
	}
	s.block = nil
	defer s.section.Free()
	if s.hasHead {
		s.section.End = true
		var err error
		s.unread, err = s.in.Trailers(s.unread, &s.section, false)
		s.received = true
		return err //nolint:wrapcheck // it says what is wrong with the request
	}
	if s.section.TooLarge {
		return s.refuse(s.section.Size)
	}
	if !s.c.countHead(s, s.section.Size) {
		return s.reject()
	}
	if !s.section.AnnouncesBody() {
		s.section.End = s.endsSoon()
	}
	if err := s.in.Open(&s.section); err != nil {
		return err //nolint:wrapcheck // it says what is wrong with the request
	}
	s.hasHead, s.received = true, s.section.End
	s.unread = s.in.AppendRequest(s.unread, &s.section)
	return nil
}

// endsSoon reports whether the request has no body. If that does not show in time, it has
// one.
func (s *stream) endsSoon() bool {
	limit := time.Now().Add(endWithin)
	s.mu.Lock()
	if s.hurried = s.readBy.IsZero() || limit.Before(s.readBy); s.hurried {
		s.q.SetReadDeadline(limit)
	}
	s.mu.Unlock()
	err := s.frames.next()
	s.mu.Lock()
	s.hurried = false
	s.q.SetReadDeadline(s.readBy)
	s.mu.Unlock()
	return errors.Is(err, io.EOF) // another error will come again
}

// refuse answers a request whose header section is over the limit.
func (s *stream) refuse(size int) error {
	if s.hasHead {
		return errTrailers
	}
	s.Write([]byte("HTTP/1.1 431 \r\nContent-Length: 0\r\n\r\n")) // the client may be gone
	s.c.opt.TooLarge(size)
	return io.EOF
}

// reject ends a request for which the connection has no memory. Clients repeat it, unless a
// part of it was forwarded.
func (s *stream) reject() error {
	if s.hasHead {
		return errTrailers
	}
	s.setReset(codeRejected)
	return errRejected
}

// await waits, after the request, until the response was sent or the client has canceled the
// request.
func (s *stream) await() error {
	for {
		s.mu.Lock()
		sent, limit := s.sent, s.readBy
		changed := make(chan struct{})
		s.deadline = changed
		s.mu.Unlock()
		if sent || s.in.IsTunnel() {
			return io.EOF
		}
		var expired <-chan time.Time
		if !limit.IsZero() {
			timer := time.NewTimer(time.Until(limit))
			defer timer.Stop()
			expired = timer.C
		}
		select {
		case <-s.q.Context().Done():
			if !s.isSent() {
				return context.Cause(s.q.Context()) //nolint:wrapcheck // it says how the client has ended the request
			}
		case <-expired:
			return os.ErrDeadlineExceeded
		case <-changed:
		}
	}
}

// fail ends the connection if an error is about the whole of it. Others end the stream.
func (s *stream) fail(err error) error {
	var all connectionError
	var peer *quic.StreamError
	s.mu.Lock()
	s.spoiled = true
	s.mu.Unlock()
	switch {
	case errors.As(err, &all):
		s.c.abort(quic.ApplicationErrorCode(all), all.Error())
	case errors.As(err, &peer), errors.Is(err, io.EOF), errors.Is(err, errRejected):
	default:
		s.setReset(codeMessage)
	}
	return err
}

func (s *stream) setReset(code quic.StreamErrorCode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reset = code
}

func (s *stream) isSent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent
}

// Write sends HTTP/1.1. It waits until the client's window has room.
func (s *stream) Write(b []byte) (int, error) {
	rest := b
	var err error
	for len(rest) > 0 && err == nil {
		var n int
		n, err = s.out.Write(s, rest)
		rest = rest[n:]
	}
	if err == nil {
		err = s.flush()
	}
	return len(b) - len(rest), err
}

// flush writes the frames that were collected.
func (s *stream) flush() error {
	if len(s.fill) == 0 {
		return nil
	}
	_, err := s.q.Write(s.fill)
	if s.fill = s.fill[:0]; cap(s.fill) > retained {
		s.fill = nil
	}
	return err //nolint:wrapcheck // the writer needs to know deadlines
}

// SendHead implements translate.Stream.
func (s *stream) SendHead(head, rest []byte) (used int, err error) {
	if s.isSent() {
		return 0, translate.ErrBeyond
	}
	end, used, err := s.out.Response(&s.in, head, rest, s)
	if err != nil && !end {
		return 0, err //nolint:wrapcheck // it says what is wrong with the response
	}
	s.appendSection()
	if end {
		if err := s.endResponse(); err != nil {
			return 0, err
		}
	}
	return used, err //nolint:wrapcheck // it says what is wrong with the response
}

// SendData implements translate.Stream.
func (s *stream) SendData(b []byte, end bool) error {
	if len(b) > 0 {
		s.fill = appendFrame(s.fill, frameData, len(b))
		if len(b) <= copyLimit {
			s.fill = append(s.fill, b...)
		} else {
			if err := s.flush(); err != nil {
				return err
			}
			if _, err := s.q.Write(b); err != nil {
				return err //nolint:wrapcheck // the writer needs to know deadlines
			}
		}
	}
	if end {
		return s.endResponse()
	}
	return nil
}

// SendTrailers implements translate.Stream.
func (s *stream) SendTrailers(section []byte) error {
	s.out.Trailers(section, s)
	s.appendSection()
	return s.endResponse()
}

// WriteField implements translate.Fields.
func (s *stream) WriteField(name, value []byte) {
	if s.enc == nil {
		s.enc = qpack.NewEncoder(&s.head)
	}
	s.enc.WriteField(qpack.HeaderField{Name: string(name), Value: string(value)}) // the buffer returns no errors
}

// appendSection appends the header section that was encoded.
func (s *stream) appendSection() {
	s.enc.Close()
	s.fill = append(appendFrame(s.fill, frameHeaders, s.head.Len()), s.head.Bytes()...)
	s.head.Reset()
}

// endResponse sends what was collected, and the end of the response.
func (s *stream) endResponse() error {
	if err := s.flush(); err != nil {
		return err
	}
	s.mu.Lock()
	s.sent = true
	s.mu.Unlock()
	return s.q.Close() //nolint:wrapcheck // it says why the stream has ended
}

// CloseWrite ends this side of a tunnel.
func (s *stream) CloseWrite() error {
	if !s.out.InTunnel() || !s.in.IsTunnel() {
		return translate.ErrNoTunnel
	}
	return s.endResponse()
}

// CloseFor is Close after an error that makes the response incomplete. If an instance has
// canceled the request, the client gets the code for that.
func (s *stream) CloseFor(err error) error {
	var reset interface {
		error
		Cancel() bool
	}
	if errors.As(err, &reset) && reset.Cancel() {
		s.setReset(codeCancelled)
	}
	return s.Close()
}

// Close ends the request.
func (s *stream) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return net.ErrClosed
	}
	s.closed = true
	sent, code, spoiled := s.sent, s.reset, s.spoiled
	s.mu.Unlock()
	var peer *quic.StreamError
	canceled := spoiled || !sent && errors.As(context.Cause(s.q.Context()), &peer)
	switch {
	case sent: // the rest of the request is not needed
		code = codeNone
	case code == 0:
		code = codeInternal
	}
	if !sent {
		s.q.CancelWrite(code)
	}
	s.q.CancelRead(code) // does nothing after the end of the request
	s.q.ReleaseStreamCredit()
	s.c.end(s, canceled)
	return nil
}

// SetDeadline implements net.Conn.
func (s *stream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (s *stream) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readBy = t
	if s.deadline != nil {
		close(s.deadline)
		s.deadline = nil
	}
	if s.hurried && (t.IsZero() || time.Until(t) > endWithin) {
		return nil // endsSoon sets it
	}
	return s.q.SetReadDeadline(t) //nolint:wrapcheck // as for a socket
}

// SetWriteDeadline implements net.Conn.
func (s *stream) SetWriteDeadline(t time.Time) error {
	return s.q.SetWriteDeadline(t) //nolint:wrapcheck // as for a socket
}

// LocalAddr implements net.Conn.
func (s *stream) LocalAddr() net.Addr { return s.c.LocalAddr() }

// RemoteAddr implements net.Conn.
func (s *stream) RemoteAddr() net.Addr { return s.c.RemoteAddr() }

var (
	errRejected = errors.New("the header sections of all requests are too large together")
	errTrailers = errors.New("the trailer section is too large")
)
