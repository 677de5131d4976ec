package http2

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/protocol/http1/translate"
)

// How many bytes a client may send on one stream, and on all streams, before they are read.
const (
	serverStream = 256 << 10
	serverAll    = 1 << 20
)

// allHeads limits the decoded header sections of all current requests: a client can repeat
// a field with one or two bytes. A single section may be larger, up to its own limit.
const allHeads = 1 << 20

// shrinkAfter is the time without a request after which a connection frees the memory for
// requests.
const shrinkAfter = time.Second

// ServerOptions are the options of a Server.
type ServerOptions struct {
	Head    int           // of a request's header section; a larger one gets a 431
	Streams int           // simultaneous requests; further ones are refused, and clients repeat them
	Header  time.Duration // for the client's preface
	Idle    time.Duration // without a request
	Write   time.Duration // for one write
	// Admit reports whether the connection may have one more simultaneous request. Clients
	// repeat requests that are refused. Release is called at the end of each admitted
	// request. Both must not block. Without Admit, all requests are admitted.
	Admit   func() bool
	Release func()
	// Loop is set if the connection is in an event loop and its net.Conn does not wait. Run
	// then returns netloop.ErrAgain too. It has to be called again when something has arrived,
	// when bytes can be sent after a write has returned ErrAgain, and at the read deadline.
	Loop Loop
	// Serve gets an in-memory connection, on which requests arrive one after the other. It
	// must not block. With Loop set, the connection can be used without waiting, see Poll.
	Serve func(net.Conn)
	// TooLarge is called with the size of a header section over the limit.
	TooLarge func(size int)
}

// Server is one HTTP/2 connection from a client. Its methods may be called
// from any goroutine.
//
// A client has at most Streams simultaneous requests. A request that it resets counts until
// its handler has ended. The rate of resets and of frames outside of requests is limited:
// above it the connection ends with ENHANCE_YOUR_CALM.
//
// What a connection keeps in memory for its client is limited:
//
//   - bodies that Serve has not read: serverAll, in mux.dataLocked
//   - header sections of current requests: allHeads, in onHeaders
//   - responses that the client has not received: outLimit, in pipe.awaitRoomLocked
//   - answers to other frames: outMax, in mux.controlLocked
type Server struct {
	opt     ServerOptions
	m       *mux
	greeted bool // Run was called before

	mu        sync.Mutex // guards all below, and m
	idle      []*pipe
	pipes     int
	headSize  int         // sum of the header sections of current requests
	timer     *time.Timer // calls shrinkIfIdleLocked
	timerRuns bool        // the timer is set
}

// NewServer returns a server for nc, which it closes at the end. It starts nothing.
func NewServer(nc net.Conn, opt ServerOptions) *Server {
	s := &Server{opt: opt}
	s.m = newMux(nc, &s.mu, s, limits{
		buffer: 2 << 10, head: opt.Head, streams: opt.Streams, stream: serverStream, connection: serverAll,
		idle: opt.Idle, write: opt.Write, settings: opt.Header,
	})
	s.m.loop = opt.Loop
	return s
}

// ErrIdle means that there was no request for a while. The connection goes on when something
// arrives, or its deadline is over: then Run has to be called again.
var ErrIdle = errors.New("no request for a while")

// Run serves until the connection has ended, or returns ErrIdle. Requests that have not ended
// at the end find their connections broken.
func (s *Server) Run() (err error) {
	defer contain.Panic(contain.HTTP2, func() { err = contain.ErrPanic; s.m.abandon() })
	if s.m.loop != nil {
		s.m.locked(s.m.beginTurnLocked)
		defer s.m.locked(s.m.endTurnLocked)
	}
	if s.greeted {
		s.m.locked(func() { s.onStreamEnd(s.m) }) // what comes may be no request
	} else if err := s.greet(); paused(err) {
		return err
	} else if err != nil {
		s.m.nc.Close()
		s.m.locked(func() { s.m.failLocked(err) })
		s.m.wg.Wait()
		return err
	}
	s.greeted = true
	err = s.m.run()
	if paused(err) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	if errors.Is(err, io.EOF) || s.m.state >= drained && s.m.broken == nil {
		return nil
	}
	return err
}

// greet reads the client's preface and sends the settings.
func (s *Server) greet() error {
	m := s.m
	if !m.partial {
		m.partial = true
		m.setTimeout(m.limit.settings)
	}
	const preface = len(http2.ClientPreface)
	for m.in.buffered() < preface {
		if err := m.in.fill(preface); err != nil {
			return fmt.Errorf("read the preface: %w", err)
		}
	}
	if string(m.in.buf[m.in.r:][:preface]) != http2.ClientPreface {
		return errPreface
	}
	m.in.r += preface
	m.partial = false
	s.mu.Lock()
	defer s.mu.Unlock()
	m.settingsLocked(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: uint32(m.limit.streams)},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: serverStream},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: uint32(m.limit.head)},
		http2.Setting{ID: http2.SettingEnableConnectProtocol, Val: 1},
	)
	m.windowLocked(0, serverAll-firstWindow)
	m.flushLaterLocked()
	m.setTimeout(m.limit.idle)
	s.onStreamEnd(m)
	return nil
}

// Shutdown accepts no new requests, and ends the connection after the last one.
func (s *Server) Shutdown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.m.drainLocked()
	s.m.flushLaterLocked()
	s.onStreamEnd(s.m)
}

// Retire is Shutdown for a connection that has had a request and has none now. It reports
// whether the connection is one.
func (s *Server) Retire() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.m.lastID == 0 || s.m.state != open || len(s.m.streams) > 0 || s.pipes > len(s.idle) {
		return false
	}
	s.m.drainLocked()
	s.m.flushLaterLocked()
	s.onStreamEnd(s.m)
	return true
}

// onHeaders implements role.
func (s *Server) onHeaders(m *mux, b *block) error {
	if st := m.streams[b.id]; st != nil {
		return st.trailersLocked(b, false)
	}
	if b.id%2 == 0 || b.id <= m.lastID || m.state != open {
		return m.lateLocked(b.id, http2.ConnectionError(http2.ErrCodeStreamClosed))
	}
	m.lastID = b.id
	switch {
	case b.Err != nil:
		return malformed(b.id, b.Err)
	case len(m.streams) >= m.limit.streams, s.underWay() >= m.limit.streams:
		return http2.StreamError{StreamID: b.id, Code: http2.ErrCodeRefusedStream}
	case b.TooLarge:
		return s.tooLarge(m, b)
	case s.headSize > 0 && s.headSize+b.Size > allHeads:
		return http2.StreamError{StreamID: b.id, Code: http2.ErrCodeRefusedStream}
	}
	st := &stream{m: m, id: b.id, sendWindow: m.streamWindow, receiveWindow: m.limit.stream, hasHead: true}
	if err := st.in.Open(&b.Section); err != nil {
		return malformed(b.id, err)
	}
	if s.opt.Admit != nil && s.underWay() > 0 && !s.opt.Admit() {
		return http2.StreamError{StreamID: b.id, Code: http2.ErrCodeRefusedStream}
	}
	n := len(s.idle)
	if n > 0 {
		p := s.idle[n-1]
		s.idle[n-1] = nil
		s.idle = s.idle[:n-1]
		s.begin(p, st, b)
		return nil
	}
	s.pipes++
	p := newPipe(&s.mu, s, m)
	s.begin(p, st, b)
	m.unlocked(func() { s.opt.Serve(p) })
	p.wakeLocked(&p.rd)
	return nil
}

// underWay returns the number of current requests.
func (s *Server) underWay() int { return s.pipes - len(s.idle) }

// release is called at the end of a request. The last one was never admitted.
func (s *Server) release() {
	if s.opt.Release != nil && s.underWay() > 0 {
		s.opt.Release()
	}
}

func (s *Server) begin(p *pipe, st *stream, b *block) {
	s.m.streams[st.id] = st
	p.beginLocked(st)
	p.head = b.Size
	s.headSize += p.head
	p.in = st.in.AppendRequest(p.in, &b.Section)
	if b.End {
		st.received = true
	}
	p.wakeLocked(&p.rd)
}

// tooLarge answers a request whose header section is over the limit.
func (s *Server) tooLarge(m *mux, b *block) error {
	m.WriteField([]byte(":status"), []byte("431"))
	m.WriteField([]byte("content-length"), []byte("0"))
	m.headersLocked(b.id, true)
	if !b.End {
		m.rstLocked(b.id, http2.ErrCodeNo)
	}
	if size := b.Size; s.opt.TooLarge != nil {
		m.unlocked(func() { s.opt.TooLarge(size) })
	}
	return m.budget.spend(resetCost)
}

// onStreamEnd implements role.
func (s *Server) onStreamEnd(m *mux) {
	switch {
	case m.state != open:
		s.endIdle()
	case len(m.streams) > 0 || s.timerRuns:
	case s.timer == nil:
		s.timer, s.timerRuns = m.afterFunc(shrinkAfter, s.shrinkIfIdleLocked), true
	default:
		s.timer.Reset(shrinkAfter)
		s.timerRuns = true
	}
}

// endIdle ends the pipes that wait for a request.
func (s *Server) endIdle() {
	for _, p := range s.idle {
		p.ended = true
		p.wakeLocked(&p.rd)
	}
	s.pipes -= len(s.idle)
	s.idle = nil
}

// shrinkIfIdleLocked wakes the reader if there was no request for shrinkAfter and none is arriving.
func (s *Server) shrinkIfIdleLocked() {
	s.timerRuns = false
	left := shrinkAfter - time.Since(s.m.lastUse)
	if s.m.partial || s.m.block.open {
		left = shrinkAfter
	}
	switch {
	case s.m.state != open || len(s.m.streams) > 0:
	case left > 0:
		s.timer.Reset(left)
		s.timerRuns = true
	default:
		s.m.setTimeout(0)
	}
}

// shrinkLocked frees the memory that only requests need.
func (s *Server) shrinkLocked(m *mux) {
	s.endIdle()
	m.shrinkLocked()
	if s.timerRuns { // Run has set it, and nothing has arrived
		s.timer.Stop()
		s.timerRuns = false
	}
}

// onGoAway implements role.
func (s *Server) onGoAway(m *mux, _ uint32) { m.drainLocked() }

// onSilence implements role.
func (s *Server) onSilence(m *mux) error {
	left := m.limit.idle - time.Since(m.lastUse)
	switch {
	case m.state >= drained:
		return io.EOF
	case len(m.streams) > 0:
		m.setTimeout(m.limit.idle)
	case left > 0 && m.block.open:
		m.setTimeout(left)
	case left > 0:
		s.shrinkLocked(m)
		m.setTimeout(left)
		return ErrIdle
	default:
		m.setTimeout(m.limit.linger)
		m.drainLocked()
		s.onStreamEnd(m)
	}
	return nil
}

// onDone implements host: the pipe waits for the next request.
func (s *Server) onDone(p *pipe) {
	p.s = nil
	s.headSize -= p.head
	p.head = 0
	s.idle = append(s.idle, p)
	s.release()
	if p.m.state != open {
		s.endIdle()
	}
}

// onClose implements host.
func (s *Server) onClose(p *pipe) {
	i := slices.Index(s.idle, p)
	if i >= 0 {
		s.idle = slices.Delete(s.idle, i, i+1)
	}
	if !p.ended { // endIdle has not ended it
		s.pipes--
		if i < 0 {
			s.release()
		}
	}
	s.headSize -= p.head
	p.head = 0
	st := p.s
	if st == nil || st.err != nil || st.sent && st.received {
		return
	}
	code := http2.ErrCodeInternal
	switch {
	case p.resetCode != http2.ErrCodeNo:
		code = p.resetCode
	case st.sent: // the rest of the request is not needed
		code = http2.ErrCodeNo
	case st.in.IsTunnel():
		code = http2.ErrCodeConnect
	}
	p.m.resetLocked(st, code, net.ErrClosed)
}

// sendHead implements host: it sends the head of a response.
func (s *Server) sendHead(p *pipe, head, rest []byte) (used int, err error) {
	st := p.s
	if st == nil {
		return 0, translate.ErrBeyond
	}
	if err := p.awaitRoomLocked(st); err != nil {
		return 0, err
	}
	end, used, err := p.o.Response(&st.in, head, rest, p.m)
	if err != nil && !end {
		return 0, err
	}
	p.m.headersLocked(st.id, end)
	if end {
		st.endSendLocked()
	}
	return used, err
}
