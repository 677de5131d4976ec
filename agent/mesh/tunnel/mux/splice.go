package mux

import (
	"errors"
	"io"
	"net"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// splice forwards between a stream and a socket, under the link's lock. It has no buffer: it reads
// only what the stream has room for, and what the socket does not take stays unread in the stream.
type splice struct {
	stream *Stream
	socket netloop.Socket

	full     bool // the socket has not taken all of the last write
	broken   bool // a write has failed
	shutDown bool // the stream's end was passed on
}

// Splice has the event loop forward between the stream and nc until both have ended, and close
// them. It returns false, and changes nothing, unless nc is a plain socket.
func (s *Stream) Splice(nc net.Conn) bool {
	fd, ok := netloop.Detach(nc)
	if !ok {
		return false
	}
	s.link.mu.Lock()
	defer s.link.mu.Unlock()
	p := &splice{stream: s, socket: netloop.Socket{FD: fd}}
	s.splice = p
	var err error
	if p.socket.At, err = s.link.loop.Add(fd, p); err != nil || s.closed {
		p.abort()
	}
	p.advance()
	return true
}

// Ready implements netloop.Handler.
func (p *splice) Ready(hup bool) {
	l := p.stream.link
	defer contain.Panic(contain.Proxy, l.Close) // the queue may have half a frame
	l.mu.Lock()
	defer l.mu.Unlock()
	p.socket.Notice(hup)
	p.full = false
	p.advance()
}

func (p *splice) advance() {
	s := p.stream
	if s.closed {
		return
	}
	p.write()
	switch err := p.read(); {
	case err != nil, p.broken && (s.sentEnd || s.gone):
		p.abort()
	case p.shutDown && (s.sentEnd || s.gone):
		p.close()
	case s.gone && (!s.receivedEnd || s.link.err != nil):
		p.abort()
	case s.gone && !s.sentEnd && !p.socket.Quiet(): // nobody would read that, and its sender may be waiting
		p.abort()
	}
}

// write passes on what the stream has received. A failure does not close the stream yet: an
// instance may respond and close without reading all of a request.
func (p *splice) write() {
	s := p.stream
	if p.full || p.broken || p.shutDown {
		return
	}
	if s.in != nil {
		n, err := p.socket.Write(s.unread())
		s.consume(n)
		if p.full = errors.Is(err, netloop.ErrAgain); p.full {
			s.link.loop.Writable(p.socket.At)
		}
		p.broken = err != nil && !p.full
	}
	if s.in == nil && s.receivedEnd {
		_ = p.socket.CloseWrite() // a failed socket shows when it is read
		p.shutDown = true
	}
}

// read reads from the socket straight into the link's queue.
func (p *splice) read() error {
	s, l := p.stream, p.stream.link
	for !s.sentEnd && !s.gone && s.room() > 0 {
		room := s.room()
		l.queue = slices.Grow(l.queue, headerSize+room)
		start := len(l.queue) + headerSize
		n, err := p.socket.Read(l.queue[start : start+room])
		switch {
		case err == nil:
			l.queue = appendHeader(l.queue, kindData, s.id, n)[:start+n]
			s.spend(n)
		case errors.Is(err, netloop.ErrAgain):
			return nil
		case errors.Is(err, io.EOF) && !p.broken: // a failed write hides a reset from reads
			s.end()
		default:
			return err
		}
		s.send()
	}
	return nil
}

func (p *splice) abort() {
	netloop.ResetOnClose(p.socket.FD)
	p.close()
}

func (p *splice) close() {
	p.stream.link.loop.CloseSocket(p.socket.At, p.socket.FD)
	p.stream.close()
}
