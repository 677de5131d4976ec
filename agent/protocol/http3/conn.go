package http3

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

const (
	// allHeads limits the header sections of all current requests, also those that are still
	// arriving. A single one may be larger, up to its own limit.
	allHeads = 1 << 20
	// lingerFor is how long a client may take to receive the last response, and to close the
	// connection then.
	lingerFor = time.Second
	// budgetBurst and budgetRate limit what costs the client little and this side much: requests
	// that it cancels or spoils, and frames and streams that say nothing. Their costs are those of http2.
	budgetBurst = 10_000
	budgetRate  = 2000 // a second
	cancelCost  = 10
	emptyCost   = 1
	// controlFrame is the largest frame accepted on the control stream.
	controlFrame = 16 << 10
)

// ServerOptions are the options for the requests of a connection. They are those of package
// http2.
type ServerOptions struct {
	Head    int           // of a request's header section; a larger one gets a 431
	Header  time.Duration // for the client's settings or first request; 0: Idle
	Idle    time.Duration // without a request
	Admit   func() bool
	Release func()
	// Serve gets an in-memory connection with one request. It must not block.
	Serve    func(net.Conn)
	TooLarge func(size int)
}

// Conn is one HTTP/3 connection from a client. As a [net.Conn] it has only its addresses and
// its end: requests come from Serve.
type Conn struct {
	q     *quic.Conn
	l     *Listener
	opt   ServerOptions
	qpack *qpack.Decoder
	spare *rate.Limiter // what is left of the client's budget
	ended func()        // tells the listener, once

	closeWith func(quic.ApplicationErrorCode, string) error

	mu       sync.Mutex // guards the rest
	streams  int
	greeted  bool             // the client has sent its settings
	served   bool             // there was a request
	heads    int              // sum of the header sections of current requests
	next     quic.StreamID    // of the next request
	control  *quic.SendStream // nil before Serve
	draining bool             // no more requests are accepted
	lastUse  time.Time
	timer    *time.Timer
	done     sync.Cond // signals that streams is 0
}

func newConn(l *Listener, q *quic.Conn) *Conn {
	c := &Conn{l: l, q: q, qpack: qpack.NewDecoder(), spare: rate.NewLimiter(budgetRate, budgetBurst), lastUse: time.Now(), ended: sync.OnceFunc(l.forget), closeWith: q.CloseWithError}
	c.done.L = &c.mu
	return c
}

// Serve accepts requests until the connection has ended, and waits until all have ended.
func (c *Conn) Serve(opt ServerOptions) error {
	defer c.ended()
	c.opt = opt
	control, err := c.q.OpenUniStream()
	if err != nil {
		c.abort(codeInternal, "no control stream")
		return err //nolint:wrapcheck // it says why the connection has ended
	}
	b := quicvarint.Append(quicvarint.Append(nil, settingHead), uint64(opt.Head))
	b = quicvarint.Append(quicvarint.Append(b, settingConnect), 1)
	control.Write(append(appendFrame([]byte{streamControl}, frameSettings, len(b)), b...)) // an error shows again below
	c.mu.Lock()
	c.control = control
	c.timer = time.AfterFunc(c.restLocked(), c.expire)
	if c.draining {
		c.drainLocked()
	}
	c.mu.Unlock()
	var all sync.WaitGroup
	all.Go(func() { c.acceptControl(&all) })
	for err == nil {
		var q *quic.Stream
		if q, err = c.q.AcceptStream(context.Background()); err == nil {
			c.accept(q)
		}
	}
	c.mu.Lock()
	for c.streams > 0 {
		c.done.Wait()
	}
	c.timer.Stop()
	c.mu.Unlock()
	all.Wait()
	var idle *quic.IdleTimeoutError
	var app *quic.ApplicationError
	if errors.As(err, &idle) || errors.As(err, &app) && (app.ErrorCode == codeNone || app.ErrorCode == 0) {
		return nil
	}
	return err //nolint:wrapcheck // it says how the connection has ended
}

// accept starts a request, or rejects it. Clients repeat requests that are rejected.
func (c *Conn) accept(q *quic.Stream) {
	defer contain.Panic(contain.HTTP3, c.abandon)
	if !c.admit(q.StreamID()) {
		q.CancelRead(codeRejected)
		q.CancelWrite(codeRejected)
		q.ReleaseStreamCredit()
		c.spendCancel()
		return
	}
	s := newStream(c, q)
	defer contain.Panic(contain.HTTP3, func() { s.Close() })
	c.opt.Serve(s)
}

// admit reports whether the connection may have one more request, and counts it.
func (c *Conn) admit(id quic.StreamID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining || c.streams > 0 && !c.opt.Admit() {
		return false
	}
	c.next = id + 4
	c.streams++
	c.served = true
	return true
}

// countHead sets the size of a request's header sections. It returns false if those of all
// requests are too large together.
func (c *Conn) countHead(s *stream, size int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	others := c.heads - s.size
	if others > 0 && others+size > allHeads {
		return false
	}
	c.heads, s.size = others+size, size
	return true
}

// spendCancel counts a request that was canceled or rejected, and closes the connection after too many.
func (c *Conn) spendCancel() {
	if !c.spare.AllowN(time.Now(), cancelCost) {
		c.abort(codeExcessive, "too many canceled or rejected requests")
	}
}

// end is called at the end of a stream. The client may have canceled it.
func (c *Conn) end(s *stream, canceled bool) {
	if canceled {
		c.spendCancel()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heads -= s.size
	c.lastUse = time.Now()
	if c.streams--; c.streams > 0 {
		c.opt.Release()
		return
	}
	c.done.Broadcast()
	c.timer.Reset(c.restLocked())
}

// restLocked returns for how long the connection may have no request.
func (c *Conn) restLocked() time.Duration {
	switch {
	case c.draining:
		return lingerFor
	case !c.greeted && !c.served && c.opt.Header > 0:
		return min(c.opt.Header, c.opt.Idle)
	}
	return c.opt.Idle
}

// expire ends the connection if it has had no request for long enough.
func (c *Conn) expire() {
	c.mu.Lock()
	left := c.restLocked() - time.Since(c.lastUse)
	if c.streams > 0 || left > 0 {
		if c.streams == 0 { // otherwise end sets it
			c.timer.Reset(left)
		}
		c.mu.Unlock()
		return
	}
	c.draining = true
	c.mu.Unlock()
	c.abort(codeNone, "")
}

// Shutdown accepts no new requests, and ends the connection after the last one.
func (c *Conn) Shutdown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.draining {
		c.draining = true
		c.drainLocked()
	}
}

// drainLocked tells the client that no more requests are accepted. The client closes the
// connection after the last response.
func (c *Conn) drainLocked() {
	if c.control == nil {
		return // Serve calls it
	}
	id := quicvarint.Append(nil, uint64(c.next))
	c.control.SetWriteDeadline(time.Now().Add(lingerFor))
	c.control.Write(append(appendFrame(nil, frameGoAway, len(id)), id...)) // if it fails the connection ends without it
	if c.streams == 0 {
		c.timer.Reset(max(0, lingerFor-time.Since(c.lastUse)))
	}
}

// Retire is Shutdown for a connection that has had a request and has none now. It reports
// whether the connection is one.
func (c *Conn) Retire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.served || c.draining || c.streams > 0 {
		return false
	}
	c.draining = true
	c.drainLocked()
	return true
}

// acceptControl accepts the streams that carry no requests.
func (c *Conn) acceptControl(all *sync.WaitGroup) {
	defer contain.Panic(contain.HTTP3, c.abandon)
	var seen [streamDecoder + 1]bool
	for {
		q, err := c.q.AcceptUniStream(context.Background())
		if err != nil {
			return
		}
		kind, err := quicvarint.Read(quicvarint.NewReader(q))
		switch {
		case err != nil:
			q.CancelRead(codeNone)
			q.ReleaseStreamCredit()
			continue
		case kind == streamPush, kind <= streamDecoder && seen[kind]:
			c.abort(codeCreation, "a client opens no such stream, or only one")
			return
		case kind > streamDecoder && !c.spare.AllowN(time.Now(), emptyCost):
			c.abort(codeExcessive, "too many streams of unknown types")
			return
		case kind > streamDecoder:
			q.CancelRead(codeCreation)
			q.ReleaseStreamCredit()
			continue
		}
		seen[kind] = true
		all.Go(func() {
			defer contain.Panic(contain.HTTP3, c.abandon)
			var code connectionError
			if err := c.readControl(q, kind); errors.As(err, &code) {
				c.abort(quic.ApplicationErrorCode(code), code.Error())
			}
		})
	}
}

// readControl reads a stream that must not end before the connection.
func (c *Conn) readControl(q *quic.ReceiveStream, kind uint64) error {
	space := make([]byte, 64)
	f := frameReader{r: q}
	for first := true; ; first = false {
		if kind != streamControl { // without a dynamic table, QPACK's streams say nothing of use
			_, err := q.Read(space)
			if errors.Is(err, io.EOF) {
				return connectionError(codeClosed)
			}
			if err != nil {
				return err //nolint:wrapcheck // the connection has ended
			}
			if !c.spare.AllowN(time.Now(), emptyCost) {
				return connectionError(codeExcessive)
			}
			continue
		}
		err := f.next()
		switch {
		case errors.Is(err, io.EOF):
			return connectionError(codeClosed)
		case err != nil:
			return err
		case first && f.kind != frameSettings:
			return connectionError(codeNoSettings)
		case !first && f.kind == frameSettings, f.kind == frameData, f.kind == frameHeaders, f.kind == framePush:
			return connectionError(codeUnexpected)
		case f.left > controlFrame, !c.spare.AllowN(time.Now(), emptyCost):
			return connectionError(codeExcessive)
		}
		c.mu.Lock()
		c.greeted = true
		c.mu.Unlock()
		for f.inside {
			if _, err := f.piece(space); err != nil {
				return err
			}
		}
	}
}

// abort ends the connection and all its requests at once.
func (c *Conn) abort(code quic.ApplicationErrorCode, why string) { c.closeWith(code, why) }

// abandon closes the connection after a panic.
func (c *Conn) abandon() { c.abort(codeInternal, "internal error") }

// Close implements net.Conn. It ends all requests at once.
func (c *Conn) Close() error {
	c.abort(codeNone, "")
	c.ended()
	return nil
}

// Read implements net.Conn. There is nothing to read.
func (c *Conn) Read([]byte) (int, error) { return 0, io.EOF }

// Write implements net.Conn. Nothing can be written.
func (c *Conn) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// SetDeadline implements net.Conn. It has no effect.
func (c *Conn) SetDeadline(time.Time) error { return nil }

// SetReadDeadline implements net.Conn. It has no effect.
func (c *Conn) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline implements net.Conn. It has no effect.
func (c *Conn) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.q.LocalAddr() }

// RemoteAddr implements net.Conn. The address changes when the client's network does.
func (c *Conn) RemoteAddr() net.Addr { return c.q.RemoteAddr() }
