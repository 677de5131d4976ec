package http2

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/waiter"
	"github.com/rondel-project/rondel/agent/protocol/http1/translate"
)

// pipe is an in-memory connection for requests one after the other, each on its own stream.
// One goroutine may read and one may write.
type pipe struct {
	mu       *sync.Mutex // the connection's; guards all below
	host     host
	m        *mux
	home     EventLoop // that has to carry its connections; nil: any
	s        *stream   // the current request, or the last one
	reserved bool      // a stream of m is reserved
	head     int       // size of the request's header section; only at a Server
	in       []byte    // received, as HTTP/1.1; in[r:] is unread
	r        int

	rd, wr    waiter.Waiter
	closed    bool
	ready     func(gone bool) // see Poll; nil: reads and writes wait
	changed   bool            // ready has to be called
	resetCode http2.ErrCode   // if Close has to reset the stream; NO_ERROR: Close chooses the code
	ended     bool            // there will be no other request

	// Only for the writer.
	o       translate.Outgoing
	full    bool   // the last write has to continue with unsent; only with Poll
	unsent  []byte // the rest of a piece of a body
	lastOne bool   // the body ends with unsent
}

// host is the part of a pipe that differs between client and server. Its methods are called
// with the lock held.
type host interface {
	onDone(p *pipe)  // a request has ended on both sides and was read to its end
	onClose(p *pipe) // the pipe was closed
	// sendHead sends the head that was written to p. rest is the beginning of its body.
	sendHead(p *pipe, head, rest []byte) (used int, err error)
}

func newPipe(mu *sync.Mutex, h host, m *mux) *pipe {
	p := &pipe{mu: mu, host: h, m: m}
	p.rd.Cond.L, p.wr.Cond.L = mu, mu
	return p
}

// Read returns what the peer sent, as HTTP/1.1.
func (p *pipe) Read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if p.closed {
			return 0, net.ErrClosed
		}
		if p.rd.IsExpired() {
			return 0, os.ErrDeadlineExceeded
		}
		s := p.s
		switch {
		case s == nil:
		case s.err != nil && !p.answered():
			return 0, s.err
		case p.r < len(p.in):
			n := s.readLocked(b)
			s.m.flushLaterLocked()
			return n, nil
		case s.received && s.in.IsTunnel():
			return 0, io.EOF
		case s.received && s.sent:
			p.host.onDone(p)
		}
		if p.ended && p.s == nil {
			return 0, io.EOF
		}
		if cap(p.in) > outLimit/2 && !p.isUploading() || p.exceedsShare() { // earlier pieces were larger
			p.in = nil
		}
		if err := p.waitLocked(&p.rd); err != nil {
			return 0, err
		}
	}
}

// answered reports whether there is a complete response to read, even if the request was
// reset: an instance may respond early and then reset the rest of an upload (RFC 9113,
// section 8.1).
func (p *pipe) answered() bool {
	_, client := p.host.(*Client)
	return client && p.s.received && p.r < len(p.in)
}

// Write sends HTTP/1.1. It waits until the peer's window has room.
func (p *pipe) Write(b []byte) (int, error) {
	p.mu.Lock()
	polled := p.ready != nil
	p.shareLocked()
	p.mu.Unlock()
	rest := b
	err := p.resume()
	for len(rest) > 0 && err == nil {
		var n int
		n, err = p.o.Write(p, rest)
		rest = rest[n:]
		if err == nil && p.full {
			err = netloop.ErrAgain
		}
	}
	p.mu.Lock()
	if p.s != nil && !polled {
		m := p.s.m // Read may end the request meanwhile
		m.gatherLocked()
		m.flushLocked()
	}
	p.mu.Unlock()
	return len(b) - len(rest), err
}

// resume continues with what the last write has left.
func (p *pipe) resume() error {
	if !p.full {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	rest, err := p.sendLocked(p.unsent, p.lastOne)
	if p.unsent = rest; !errors.Is(err, netloop.ErrAgain) { // nothing is copied: a window may grow by single bytes
		p.full, p.unsent = false, nil
	}
	return err
}

// beginLocked makes the pipe ready for another request.
func (p *pipe) beginLocked(s *stream) {
	p.s, p.r, p.ended = s, 0, false
	if p.in = p.in[:0]; cap(p.in) > outLimit {
		p.in = nil
	}
	s.p = p
}

// awaitRoomLocked waits until s can send more.
func (p *pipe) awaitRoomLocked(s *stream) error {
	for {
		switch {
		case p.closed:
			return net.ErrClosed
		case s.err != nil:
			return s.err
		case s.sent:
			return translate.ErrBeyond
		case p.wr.IsExpired():
			return os.ErrDeadlineExceeded
		case len(s.m.out) < outLimit:
			return nil
		}
		if err := p.awaitChangeLocked(s.m); err != nil {
			return err
		}
	}
}

// awaitChangeLocked waits until the state of m has changed.
func (p *pipe) awaitChangeLocked(m *mux) error {
	if !m.writing && len(m.out) > 0 {
		m.flushLocked()
		return nil
	}
	m.blocked[p] = struct{}{}
	if p.ready != nil { // wakeLocked removes it
		return netloop.ErrAgain
	}
	err := p.wr.Wait()
	delete(m.blocked, p)
	return err
}

// SendHead implements translate.Stream.
func (p *pipe) SendHead(head, rest []byte) (used int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer contain.Panic(contain.HTTP2, func() { err = p.m.abandonLocked() })
	return p.host.sendHead(p, head, rest)
}

// SendTrailers implements translate.Stream.
func (p *pipe) SendTrailers(section []byte) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer contain.Panic(contain.HTTP2, func() { err = p.m.abandonLocked() })
	s := p.s
	if err := p.awaitRoomLocked(s); err != nil && !errors.Is(err, netloop.ErrAgain) { // they are small
		return err
	}
	p.o.Trailers(section, s.m)
	s.m.headersLocked(s.id, true)
	s.endSendLocked()
	return nil
}

// SendData implements translate.Stream. What cannot be sent without waiting is left for the
// next write.
func (p *pipe) SendData(b []byte, end bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	rest, err := p.sendLocked(b, end)
	if errors.Is(err, netloop.ErrAgain) {
		p.full, p.unsent, p.lastOne = true, append(p.unsent[:0], rest...), end
		return nil
	}
	return err
}

// sendLocked sends a piece of a body, and returns what is left of it after an error.
func (p *pipe) sendLocked(b []byte, end bool) (rest []byte, err error) {
	defer contain.Panic(contain.HTTP2, func() { err = p.m.abandonLocked() })
	s := p.s
	for {
		if err := p.awaitRoomLocked(s); err != nil {
			return b, err
		}
		m := s.m
		n := max(0, min(int64(len(b)), int64(m.frameSize), s.sendWindow, m.sendWindow)) // the peer's settings can make a window negative
		if n <= 0 && len(b) > 0 {
			if err := p.awaitChangeLocked(m); err != nil {
				return b, err
			}
			continue
		}
		last := end && int(n) == len(b)
		m.out = appendFrame(m.out, int(n), 0, flagEnd(last), s.id)
		m.out = append(m.out, b[:n]...)
		s.sendWindow -= n
		m.sendWindow -= n
		if b = b[n:]; len(b) > 0 {
			continue
		}
		if last {
			s.endSendLocked()
		}
		return nil, nil
	}
}

// CloseWrite ends this side of a tunnel.
func (p *pipe) CloseWrite() error {
	p.mu.Lock()
	s := p.s
	open := s != nil && s.in.IsTunnel() && p.o.InTunnel()
	p.mu.Unlock()
	if !open {
		return translate.ErrNoTunnel
	}
	if err := p.SendData(nil, true); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.m.flushLocked()
	return nil
}

// CloseFor is Close after an error that makes the response incomplete. If an instance has
// reset its stream with a code that is also valid for the client, the client's stream is
// reset with the same code.
func (p *pipe) CloseFor(err error) error {
	var reset *ResetError
	if errors.As(err, &reset) && (reset.Code == http2.ErrCodeCancel || reset.Code == http2.ErrCodeEnhanceYourCalm) {
		p.mu.Lock()
		p.resetCode = reset.Code
		p.mu.Unlock()
	}
	return p.Close()
}

// Close ends the current request, if there is one, and the pipe.
func (p *pipe) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return net.ErrClosed
	}
	p.closed = true
	p.host.onClose(p)
	if s := p.s; s != nil {
		m := s.m
		if m.consumeLocked(s.unread); m.err == nil {
			m.flushLaterLocked()
		}
		s.unread = 0
	}
	p.in = nil
	p.rd.Stop()
	p.wr.Stop()
	return nil
}

// SetDeadline implements net.Conn.
func (p *pipe) SetDeadline(t time.Time) error {
	p.rd.SetDeadline(t)
	p.wr.SetDeadline(t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (p *pipe) SetReadDeadline(t time.Time) error {
	p.rd.SetDeadline(t)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (p *pipe) SetWriteDeadline(t time.Time) error {
	p.wr.SetDeadline(t)
	return nil
}

// LocalAddr implements net.Conn: it returns the address of the network connection.
func (p *pipe) LocalAddr() net.Addr { return p.below().LocalAddr() }

// RemoteAddr implements net.Conn.
func (p *pipe) RemoteAddr() net.Addr { return p.below().RemoteAddr() }

func (p *pipe) below() net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.nc
}
