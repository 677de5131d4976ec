package http2

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

const (
	frameHead    = 9
	maxFrame     = 16 << 10 // the largest frame accepted, and the smallest limit that HTTP/2 allows
	firstWindow  = 65535    // until the peer's settings arrive
	maxWindow    = 1<<31 - 1
	frameWithin  = time.Minute      // for the rest of a frame
	lingerWithin = time.Second      // the default of limits.linger
	probeAfter   = 10 * time.Second // after this time without a frame, a new request sends a ping
	probeWithin  = 2 * time.Second
)

// role is the part of a connection that differs between client and server. Its methods are
// called with the lock held.
type role interface {
	onHeaders(m *mux, b *block) error // a header section is complete
	onStreamEnd(m *mux)               // a stream has ended
	onGoAway(m *mux, last uint32)     // the peer accepts no streams above last
	onSilence(m *mux) error           // the read deadline is over and no frame has arrived
}

// lifecycle says how far a connection is on its way to its end.
type lifecycle uint8

const (
	open     lifecycle = iota
	draining           // it accepts no new streams
	drained            // all streams have ended
	closed             // this side has closed its half
)

// mux is one HTTP/2 connection.
type mux struct {
	nc    net.Conn
	in    input
	fr    *http2.Framer
	role  role
	limit limits
	wg    sync.WaitGroup // of the goroutines that write
	block block          // the header section that is being read

	partial bool      // a part of a frame has arrived
	broken  error     // the peer's fault that ends the connection; what still arrives is discarded
	discard time.Time // until then; a peer that never pauses is never silent

	mu       *sync.Mutex // guards all below; shared by all connections of a Client
	err      error       // why the connection has ended
	state    lifecycle
	streams  map[uint32]*stream
	lastID   uint32   // the highest stream id that was opened
	resets   []uint32 // the last streams that this side has reset; more frames of them may be on their way
	reserved int      // streams reserved for pipes that will open them
	ends     int      // Client.ends when it was created
	blocked  map[*pipe]struct{}

	out, spare []byte
	writing    bool
	urgent     bool // writes get a short deadline
	loopState
	enc           encoder
	sendWindow    int64 // for sent bodies
	frameSize     int   // of the largest frame that the peer accepts
	streamWindow  int64 // sendWindow of a new stream
	maxStreams    int   // simultaneous streams that the peer accepts
	receiveWindow int64 // for received bodies
	consumed      int64 // part of receiveWindow that was consumed and not returned to the peer

	lastUse   time.Time // when the last stream ended, the peer last received something, or the connection began
	lastFrame time.Time // when the last frame came
	probing   bool      // a ping has no answer yet
	budget    budget
}

// limits are the limits of one connection.
type limits struct {
	buffer     int           // size of the read buffer
	head       int           // bytes of a header section
	streams    int           // simultaneous streams that the peer may open
	stream     int64         // received bytes of one stream that were not read
	connection int64         // the same of all streams
	idle       time.Duration // without a stream
	linger     time.Duration // for the other side to close its half at the end
	write      time.Duration // for one write
	settings   time.Duration // for the peer's settings
}

func newMux(nc net.Conn, mu *sync.Mutex, e role, l limits) *mux {
	now := time.Now()
	if l.linger == 0 {
		l.linger = lingerWithin
	}
	m := &mux{
		nc: nc, in: input{nc: nc, size: l.buffer}, role: e, limit: l, mu: mu,
		streams: map[uint32]*stream{}, blocked: map[*pipe]struct{}{},
		sendWindow: firstWindow, streamWindow: firstWindow, frameSize: maxFrame, maxStreams: 100,
		receiveWindow: l.connection, lastUse: now, lastFrame: now, budget: budget{at: now},
	}
	m.newFramer()
	m.enc.max = maxTable
	m.block.init(l.head)
	return m
}

func (m *mux) newFramer() {
	m.fr = http2.NewFramer(io.Discard, &m.in)
	m.fr.SetReuseFrames()
	m.fr.SetMaxReadFrameSize(maxFrame)
}

// shrinkLocked frees the memory for frames and header sections. The reader calls it between
// two frames.
func (m *mux) shrinkLocked() {
	m.newFramer()
	m.in.shrink()
	m.block.Free()
	m.enc.section, m.enc.entry = nil, nil
	m.streams, m.blocked = map[uint32]*stream{}, map[*pipe]struct{}{} // there are none
	m.spare = nil
	if len(m.out) == 0 {
		m.out = nil
	}
}

// run reads frames until the connection ends, and releases everything. After ErrIdle and
// ErrAgain it can be called again.
func (m *mux) run() error {
	err := m.read()
	if paused(err) {
		return err
	}
	m.locked(func() { m.failLocked(err) })
	m.nc.Close()
	m.wg.Wait()
	return err
}

// paused reports whether the connection goes on after Run has returned err.
func paused(err error) bool { return errors.Is(err, ErrIdle) || errors.Is(err, netloop.ErrAgain) }

func (m *mux) read() (err error) {
	defer contain.Panic(contain.HTTP2, func() { err = contain.ErrPanic })
	for {
		if err := m.await(); err != nil {
			if m.broken != nil && !paused(err) {
				return m.broken
			}
			return err
		}
		if err := m.readFrame(); err != nil {
			return err
		}
	}
}

// readFrame handles the frame that has arrived. An error closes the connection.
func (m *mux) readFrame() error {
	f, err := m.next()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastFrame = m.in.last
	if m.probing {
		m.probing = false
		m.setTimeout(m.limit.idle)
	}
	if err == nil {
		err = m.handleLocked(f)
	}
	err = m.resetStreamLocked(err)
	refused := m.refuseLocked(err)
	m.flushLaterLocked()
	if refused {
		return nil
	}
	return err
}

// setTimeout sets how long to wait for the next bytes.
func (m *mux) setTimeout(d time.Duration) { m.nc.SetReadDeadline(time.Now().Add(d)) }

// setPartial records whether a part of a frame has arrived, and how long to wait for more.
func (m *mux) setPartial(partial bool, wait time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.partial = partial
	m.setTimeout(wait)
}

// await waits until a frame has arrived as a whole.
func (m *mux) await() error {
	for {
		if err := m.takeTurn(); err != nil {
			return err
		}
		if m.broken != nil {
			if time.Now().After(m.discard) {
				return m.broken
			}
			m.in.r = m.in.w
		}
		have, size := m.in.buffered(), m.in.next()
		switch {
		case have >= size && m.partial:
			m.setPartial(false, m.limit.idle)
			return nil
		case have >= size:
			return nil
		case have > 0 && !m.partial:
			m.setPartial(true, frameWithin)
		}
		err := m.in.fill(size)
		if err == nil {
			continue
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || m.partial {
			return err
		}
		m.locked(func() {
			err = m.role.onSilence(m)
			m.flushLaterLocked()
		})
		if err != nil {
			return err
		}
	}
}

// next returns the frame that has arrived.
func (m *mux) next() (http2.Frame, error) {
	h, err := m.fr.ReadFrameHeader()
	if err != nil {
		return nil, err
	}
	f, err := m.fr.ReadFrameForHeader(h)
	if se, ok := errors.AsType[http2.StreamError](err); ok && h.Type == http2.FrameHeaders {
		return nil, http2.ConnectionError(se.Code) // the state of the compression is lost
	}
	return f, err
}

// resetStreamLocked resets the stream that an error is about. It returns errors about the
// whole connection.
func (m *mux) resetStreamLocked(err error) error {
	se, ok := errors.AsType[http2.StreamError](err)
	if !ok {
		return err
	}
	if s := m.streams[se.StreamID]; s != nil {
		m.resetLocked(s, se.Code, fmt.Errorf("%w: %w", ErrReset, se))
	} else {
		m.rstLocked(se.StreamID, se.Code)
	}
	return m.budget.spend(resetCost)
}

// refuseLocked sends the peer the code of its error. What still arrives is discarded for a
// moment: closing with unread bytes would destroy what was sent. It returns false for errors
// that are not the peer's.
func (m *mux) refuseLocked(err error) bool {
	code := http2.ErrCodeFrameSize
	ce, ok := errors.AsType[http2.ConnectionError](err)
	switch {
	case ok:
		code = http2.ErrCode(ce)
	case !errors.Is(err, http2.ErrFrameTooLarge):
		return false
	}
	m.broken, m.partial, m.urgent = err, false, true
	m.discard = time.Now().Add(m.limit.linger)
	m.nc.SetWriteDeadline(m.discard) // for a write that is in progress
	m.goAwayLocked(code)
	m.state = max(m.state, drained) // the end of the write closes this half
	for _, s := range m.streams {
		s.failLocked(fmt.Errorf("%w: %v", errLost, err)) // not wrapped, as in failLocked
	}
	m.role.onStreamEnd(m)
	return true
}

// failLocked ends the connection and all its streams.
func (m *mux) failLocked(err error) {
	if m.err != nil {
		return
	}
	// Not wrapped: a deadline of the connection is not one of the stream.
	m.err, m.state = fmt.Errorf("%w: %v", errLost, err), max(m.state, draining)
	for _, s := range m.streams {
		s.failLocked(m.err)
	}
	clear(m.streams)
	if m.restTimer != nil {
		m.restTimer.Stop()
	}
	m.wakeLocked()
	m.role.onStreamEnd(m)
	m.nc.Close()
}

// drainLocked ends the connection after its last stream.
func (m *mux) drainLocked() {
	if m.state == open {
		m.state = draining
		m.goAwayLocked(http2.ErrCodeNo)
	}
	m.endIfDrainedLocked()
}

// endIfDrainedLocked closes this side when all streams have ended. The peer gets a moment
// to close its half: closing with unread bytes could destroy what it has not read yet.
func (m *mux) endIfDrainedLocked() {
	if m.state != draining || len(m.streams) > 0 || m.reserved > 0 || m.err != nil {
		return
	}
	m.state = drained
	if m.loop != nil {
		m.wakeLoopLocked()
		return
	}
	m.wg.Go(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.flushLocked() // this closes the half, or the goroutine that is writing does
	})
}

func (m *mux) closeWriteLocked() {
	if m.state == closed {
		return
	}
	m.state = closed
	if hc, ok := m.nc.(interface{ CloseWrite() error }); ok && m.err == nil {
		m.setTimeout(m.limit.linger)
		m.unlocked(func() { hc.CloseWrite() }) // the reader notices a connection that has failed
		return
	}
	m.nc.Close()
}

// removeLocked removes a stream that has ended.
func (m *mux) removeLocked(s *stream) {
	if m.streams[s.id] != s {
		return
	}
	delete(m.streams, s.id)
	if s.err != nil { // these bytes will not be read
		m.consumeLocked(s.unread)
		s.unread = 0
	}
	if len(m.streams) == 0 {
		m.lastUse = time.Now()
	}
	m.role.onStreamEnd(m)
	m.endIfDrainedLocked()
}

// wakeLocked wakes the pipes that wait to send.
func (m *mux) wakeLocked() {
	for p := range m.blocked {
		p.wakeLocked(&p.wr)
		if p.ready != nil {
			delete(m.blocked, p)
		}
	}
}
