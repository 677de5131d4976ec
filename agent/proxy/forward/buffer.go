package forward

import (
	"cmp"
	"errors"
	"net/http"
	"os"
	"time"

	"github.com/rondel-project/rondel/agent/accesslog"
	"github.com/rondel-project/rondel/agent/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/spool"
)

// A server with few workers cannot wait for slow clients. With Route.Buffer the proxy does.

var errNoRoom = &http1.Error{Status: http.StatusServiceUnavailable, Reason: "there is no room for the body at the moment"}

// BufferBody reads the request's body before an instance is chosen, if the route asks for that or
// FastCGI needs its length. It BLOCKS. If it returns false, the request has ended, and the client
// connection has to close.
func BufferBody(x *Exchange, fastCGI bool) bool {
	var err error
	switch {
	case x.body.Done():
	case x.Route.Buffer > 0, fastCGI && x.Request.Framing == http1.Chunked:
		err = storeBody(x)
		x.since = time.Now() // the client's time does not count against retries
	case fastCGI:
		err = inviteBody(x) // FastCGI has no interim responses
	}
	if err == nil {
		return true
	}
	x.stored.Free()
	bad := refusalFor(err)
	if bad == nil {
		x.End = accesslog.EndClient
		return false
	}
	if x.End = accesslog.EndRefused; bad.Status == http.StatusRequestTimeout {
		x.End = accesslog.EndClientTimeout
	}
	x.Request.Close = true
	x.Answer(header.Answer{Status: bad.Status, Text: bad.Reason})
	return false
}

// SkipsBuffer reports whether an event loop can forward the request without BufferBody.
func SkipsBuffer(x *Exchange, fastCGI bool) bool {
	if x.Route.Buffer == 0 {
		return !fastCGI || x.c.HasWholeRequest()
	}
	return x.c.HasWholeRequest() && x.Request.Length <= x.Route.Buffer
}

// inviteBody sends a 100 to a client that waits for one.
func inviteBody(x *Exchange) error {
	if !x.Request.Expect {
		return nil
	}
	x.continued = true
	return x.sendHead([]byte("HTTP/1.1 100 Continue\r\n\r\n"), 0)
}

// storeBody reads the whole body, unless its announced length already exceeds a limit.
func storeBody(x *Exchange) error {
	c, q, total := x.c, x.Request, x.Config.Limits.Buffer
	most := min(total, cmp.Or(x.Route.Buffer, total), cmp.Or(x.Route.MaxBody, total))
	switch {
	case q.Length > most:
		return errBodySize
	case c.HasWholeRequest():
		return inviteBody(x)
	case c.Spool.Used()+q.Length > total:
		return c.noRoom(spool.ErrFull)
	}
	if err := inviteBody(x); err != nil {
		return err
	}
	x.stored = c.Spool.NewBuffer(total)
	x.body.Begin(q.Framing, q.Length, true, nil)
	large := bodySpace{c: c}
	defer large.release()
	var rate listener.Rate
	for timeout := x.Config.Timeouts.Body; !x.body.Done(); {
		began := time.Now()
		c.In.ReadWithin(began, timeout)
		piece, done, err := x.body.Next(c.In, large.buf)
		switch {
		case err != nil:
			return err //nolint:wrapcheck // the caller distinguishes kinds of errors
		case x.stored.Size()+int64(len(piece)) > most:
			return errBodySize
		case !done && rate.TooSlow(len(piece), time.Since(began), x.Config.Limits.MinRate, timeout):
			return os.ErrDeadlineExceeded
		}
		if err := x.stored.Put(piece, x.stored.Size()); err != nil {
			return c.noRoom(err)
		}
		if len(piece) >= ClientBuffer/2 {
			large.grow()
		}
	}
	x.policy.Refresh() // instances may have come and gone meanwhile
	return nil
}

// noRoom logs why a body cannot be buffered, and returns the error for its client.
func (f *Forwarder) noRoom(cause error) error {
	if f.spoolFull.Allow() {
		f.Log.Warn("requests are rejected: their bodies cannot be buffered", "error", cause)
	}
	return errNoRoom
}

// sendStored sends a buffered body from its beginning.
func (u *upload) sendStored() {
	c, body := u.x.c, u.x.stored
	large := bodySpace{c: c}
	defer large.release()
	if large.grow(); large.buf == nil {
		large.buf = make([]byte, ClientBuffer)
	}
	for at := int64(0); at < body.Size(); {
		piece := large.buf[:min(int64(len(large.buf)), body.Size()-at)]
		if err := body.Get(piece, at); err != nil {
			u.fail(c.noRoom(err))
			return
		}
		if u.isStopped() || !u.write(piece, time.Now()) {
			return
		}
		at += int64(len(piece))
	}
	u.finished.Store(time.Now().UnixNano())
}

// BufferRest returns the Continuation of a response that is Blocked in an event loop, or nil if the
// instance waits for the client.
func BufferRest(x *Exchange) Continuation {
	if x.Route.Buffer == 0 {
		return nil
	}
	return func() bool {
		x.c.Out = append(x.c.Out[:0], x.c.In.Unsent()...)
		x.c.In.WriteWithin(time.Now(), x.Config.Timeouts.Body)
		return relayBuffered(x)
	}
}

// relayBuffered forwards the response that respond has begun, as fast as the instance sends it.
// The try ends with the last byte from the instance, while the client may still be receiving.
func relayBuffered(x *Exchange) (keep bool) {
	c, f, timeout := x.c, &x.flow, x.Config.Timeouts.Body
	if f.failure == nil && f.body.Done() {
		releaseAndSend(x, c.Out)
		return f.keep
	}
	f.queue = spool.NewQueue(c.Spool.NewBuffer(x.Config.Limits.Buffer), x.Route.Buffer, func(p []byte) error {
		c.In.WriteWithin(time.Now(), timeout)
		_, err := c.In.Write(p)
		return err //nolint:wrapcheck // the caller distinguishes kinds of errors
	})
	if len(x.c.Out) == 0 {
		f.queue.Flush() // the connection itself has kept what the loop could not write
	}
	keep = relayBody(x)
	if x.End == accesslog.EndClient {
		c.In.Abort() // a client that has closed only its half would delay the queue
	}
	if err := f.drain(); err != nil && x.End == accesslog.EndDone {
		x.lostClient(err)
		return false
	}
	return keep
}

// write sends a part of the response to the client, or queues it.
func (f *flow) write(client *http1.Conn, p []byte) error {
	f.written += len(p)
	if f.queue != nil {
		return f.queue.Add(p)
	}
	_, err := client.Write(p)
	return err //nolint:wrapcheck // the caller distinguishes kinds of errors
}

// drain waits until the client has received what is queued.
func (f *flow) drain() error {
	if f.queue == nil {
		return nil
	}
	return f.queue.Wait()
}

// refusalFor returns the response to a request whose body has failed, or nil if the client is gone.
func refusalFor(err error) *http1.Error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &http1.Error{Status: http.StatusRequestTimeout, Reason: "the request body took too long"}
	}
	bad, _ := errors.AsType[*http1.Error](err)
	return bad
}
