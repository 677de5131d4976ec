package fastcgi

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/private"
)

// Conn translates one request and its response. One goroutine may write while another one reads.
// A read can be repeated after its deadline.
type Conn struct {
	net.Conn
	instance string
	log      hclog.Logger

	request  encoder
	unsent   []byte // records that could not be written yet
	rejected atomic.Pointer[rejection]

	response decoder
	unread   []byte // what the last read had no room for
	err      error  // follows unread
}

// NewConn takes over a new connection to a FastCGI server. The log gets the scripts' error output.
// Private files are not run as scripts.
func NewConn(nc net.Conn, instance string, all *private.Files, log hclog.Logger) *Conn {
	return &Conn{Conn: nc, instance: instance, log: log, request: encoder{private: all}}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Write takes the next bytes of a Call and of the HTTP/1.1 request that follows it.
func (c *Conn) Write(p []byte) (n int, err error) {
	if c.rejected.Load() != nil {
		return len(p), nil
	}
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	_, c.request.inLoop = c.Conn.(*netloop.Socket)
	*buf, err = c.request.encode(append((*buf)[:0], c.unsent...), p)
	if c.unsent = nil; err != nil && c.request.inLoop {
		return 0, netloop.ErrAgain
	}
	if r, ok := errors.AsType[*rejection](err); ok {
		return len(p), c.reject(r)
	}
	if err == nil && len(*buf) > 0 {
		n, err = c.Conn.Write(*buf)
	}
	if errors.Is(err, netloop.ErrAgain) {
		c.unsent = append(c.unsent, (*buf)[n:]...)
		return len(p), err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.unsent = append(c.unsent, (*buf)[n:]...) // for Whole
	}
	if err != nil {
		return min(n, len(p)), err // 0 tells the proxy that a retry is safe
	}
	return len(p), nil
}

// reject makes r the response.
func (c *Conn) reject(r *rejection) error {
	c.rejected.Store(r)
	return c.Close() // frees the worker, and wakes the reader
}

// Read returns the next bytes of the HTTP/1.1 response.
func (c *Conn) Read(p []byte) (int, error) {
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	for n == 0 && len(p) > 0 {
		if c.err != nil {
			return 0, c.err
		}
		got, err := c.Conn.Read(p[:len(p)-len(p)/64]) // leaves room for what the translation adds
		if errors.Is(err, netloop.ErrAgain) || errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, err
		}
		n = c.translate(p, got, err)
	}
	return n, nil
}

// HasUnread reports whether Read has bytes or an error left, even if the server sends nothing more.
func (c *Conn) HasUnread() bool {
	return len(c.unread) > 0 || c.err != nil && !errors.Is(c.err, io.EOF)
}

// translate replaces the result of a read by HTTP, and returns its length.
func (c *Conn) translate(p []byte, got int, err error) int {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	*buf, c.err = c.response.decode((*buf)[:0], p[:got])
	switch r := c.rejected.Load(); {
	case r != nil:
		*buf, c.err = r.append((*buf)[:0]), io.EOF
	case c.err != nil:
	case errors.Is(err, io.EOF):
		c.err = io.ErrUnexpectedEOF
	default:
		c.err = err
	}
	c.report()
	n := copy(p, *buf)
	c.unread = append(c.unread, (*buf)[n:]...)
	return n
}
