package forward

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/protocol/http2"
	"github.com/rondel-project/rondel/agent/proxy/compress"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/spool"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
	"github.com/rondel-project/rondel/agent/telemetry/trace"
)

const (
	ClientBuffer = 8 << 10  // the size of a client connection's receive buffer
	largeBuffer  = 64 << 10 // of the one for a large body
)

// Options are the dependencies of a Forwarder.
type Options struct {
	Policy   func(*Exchange) Policy // of one client connection
	Unrouted Observer               // of requests that could not be read
	Access   *accesslog.Log         // nil: there is none
	Trace    *trace.Tracer          // nil: requests are not traced
	Spool    *spool.Store           // for buffered bodies
	Loops    *netloop.Pool          // nil: there are none
	Log      hclog.Logger
}

// Forwarder has what the exchanges of all clients share.
type Forwarder struct {
	Options
	Listeners *listener.Set // that accept the clients
	Retiring  atomic.Bool   // connections end with their next response
	Stopping  atomic.Bool   // connections end with their present request
	Buffers   sync.Pool     // of *[]byte, for large bodies
	ScriptLog hclog.Logger  // for what FastCGI scripts report

	abandoned abandoned
	spoolFull throttle.Log
	shareUsed throttle.Log
	date      http1.DateCache
	encoders  compress.Encoders
	bodies    *netloop.Pacer               // of goroutines that forward large ones
	requests  [len(versions)]atomic.Uint64 // by the client's version of HTTP
}

// New returns a Forwarder.
func New(opt Options) *Forwarder {
	f := &Forwarder{Options: opt, ScriptLog: fastcgi.Throttle(opt.Log), bodies: opt.Loops.NewPacer()}
	f.abandoned.stopped, f.abandoned.stop = context.WithCancel(context.Background())
	f.encoders.Pacer = opt.Loops.NewPacer()
	f.Buffers.New = func() any { b := make([]byte, largeBuffer); return &b }
	return f
}

// Client is a client connection, or a stream of one. It has one request after another.
type Client struct {
	*Forwarder
	Carrier Carrier
	In      *http1.Conn
	Peer    *listener.Peer
	Parent  *Parent // of a stream; nil: HTTP/1
	Memory  *any    // see Exchange.Memory
	Request http1.Request
	Out     []byte // the next write, to either side
	Events  EventStream
	Recall  Recall

	inFrom, outFrom int64 // bytes read and written before the request
}

// Carrier is what carries a client connection. Other goroutines can end its connections.
type Carrier interface {
	// Use records the connection to an instance. It returns false if the client connection was
	// aborted or the instance has failed.
	Use(up *http1.Conn, at *upstream.Target) bool
	// Aborted reports whether the client connection was aborted.
	Aborted() bool
	// EventLoop returns the one that the client connection comes from; nil: none.
	EventLoop() http2.EventLoop
}

// Parent is what the streams of an HTTP/2 or HTTP/3 connection share.
type Parent struct {
	Version byte // of HTTP

	bodies atomic.Int64 // bytes that reserve has admitted
}

// maxBodies limits the memory that all streams of a connection have for bodies: large buffers, and what is kept
// for retries. A client that reads nothing could keep all of it.
const maxBodies = 1 << 20

// reserve reports whether the client connection may have n more bytes of memory for bodies, and counts them.
func (c *Client) reserve(n int) bool {
	if c.Parent == nil || c.Parent.bodies.Add(int64(n)) <= maxBodies {
		return true
	}
	c.free(n)
	return false
}

// free undoes reserve.
func (c *Client) free(n int) {
	if c.Parent != nil {
		c.Parent.bodies.Add(-int64(n))
	}
}

// ReadRequest reads the head of the next request, and returns its length.
func (c *Client) ReadRequest(l http1.Limits) (int, error) {
	c.inFrom, c.outFrom = c.In.Consumed(), c.In.Sent()
	head, err := c.In.ReadHead(l)
	if err == nil {
		err = c.Request.Parse(head)
	}
	return len(head), err //nolint:wrapcheck // the caller distinguishes kinds of errors
}

// HasWholeRequest reports whether the body of the request has arrived, too.
func (c *Client) HasWholeRequest() bool {
	q := &c.Request
	return q.Framing == http1.NoBody || q.Framing == http1.Sized && q.Length <= int64(c.In.Buffered())
}

// opensStream reports whether a request to t gets a new stream, not one that another request has left: the next
// requests of the client's event loop need an HTTP/2 connection that is there, too.
func (c *Client) opensStream(t *upstream.Target) bool {
	return t.Multiplexed() && c.Carrier.EventLoop() != nil
}

// Refuse answers a request that could not be read, and reports whether the client got the answer.
func (c *Client) Refuse(a header.Answer, within time.Duration) bool {
	now := time.Now()
	out, _ := a.Append(nil, header.AnswerHead{Date: c.date.At(now), Close: true, Body: true})
	c.In.WriteWithin(now, within)
	_, err := c.In.Write(out)
	c.logRefused(a.Status)
	return err == nil
}

// offersHTTP3 reports whether the client learns that it can use HTTP/3.
func (c *Client) offersHTTP3() bool {
	return c.Peer.HTTPS && (c.Parent == nil || c.Parent.Version < 3) && c.Listeners.AcceptsHTTP3()
}

// closeFor closes a stream because its response cannot be completed, with the code for
// err. It returns false for a connection that is not a stream.
func (c *Client) closeFor(err error) bool {
	if c.Parent == nil {
		return false
	}
	c.In.Conn.(interface{ CloseFor(error) error }).CloseFor(err)
	return true
}

// bodySpace is where pieces of a large body are read to. It is empty until prepare is called: then the receive buffer of a
// connection is enough.
type bodySpace struct {
	c    *Client
	buf  []byte
	from *[]byte // the same, as the pool has it
}

// prepare is called before each piece of a large body. It BLOCKS until it is this body's turn, and
// gets a buffer, unless the client connection has too much memory for bodies.
func (s *bodySpace) prepare() {
	s.c.bodies.Wait()
	if s.from == nil && s.c.reserve(largeBuffer) {
		s.from = s.c.Buffers.Get().(*[]byte)
		s.buf = *s.from
	}
}

func (s *bodySpace) release() {
	if s.from != nil {
		s.c.Buffers.Put(s.from)
		s.c.free(largeBuffer)
	}
}
