package tlsconn

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"

	"github.com/rondel-project/rondel/agent/internal/netloop"
)

const (
	maxRecord = 16 << 10      // the length of the longest text in a TLS record
	maxMore   = 2 * maxRecord // a write, and a thousand answers of TLS itself
)

var errUnread = errors.New("the other side does not read the answers of TLS")

// Conn is a TLS connection.
type Conn struct {
	*tls.Conn
	records *records
}

// Server returns the side of the server.
func Server(nc net.Conn, config *tls.Config) *Conn {
	r := &records{Conn: nc}
	return &Conn{Conn: tls.Server(r, config), records: r}
}

// Client returns the side of the client.
func Client(nc net.Conn, config *tls.Config) *Conn {
	r := &records{Conn: nc}
	return &Conn{Conn: tls.Client(r, config), records: r}
}

// Write implements net.Conn. If the connection below does not wait, it can return ErrAgain
// with all of b written: an empty write then sends the rest.
func (c *Conn) Write(b []byte) (n int, err error) {
	switch {
	case len(b) == 0:
	case len(b) <= maxRecord:
		n, err = c.Conn.Write(b)
	default:
		c.records.collect()
		n, err = c.Conn.Write(b)
		if e := c.records.flush(); e != nil {
			return 0, e
		}
	}
	if err == nil {
		err = c.records.finish(len(b) == 0)
	}
	return n, err
}

// NetConn returns the connection below TLS.
func (c *Conn) NetConn() net.Conn { return c.records.Conn }

// Use replaces the connection below TLS by another form of the same one. Nobody may read, or
// set deadlines, at the same time.
func (c *Conn) Use(nc net.Conn) {
	c.records.mu.Lock()
	defer c.records.mu.Unlock()
	c.records.Conn = nc
}

// Unsent returns how many bytes the connection below has not taken yet.
func (c *Conn) Unsent() int {
	c.records.mu.Lock()
	defer c.records.mu.Unlock()
	return len(c.records.rest)
}

// pool has buffers for collected records, as *[]byte.
var pool sync.Pool

// records is what TLS writes its records to: it sends them by the connection below.
type records struct {
	net.Conn

	mu   sync.Mutex // guards all below: a reader may write an alert
	out  *[]byte    // collected records; nil: they are written at once
	rest []byte     // what a connection that does not wait has not taken
	more int        // bytes of single records that were added to rest
	err  error      // of a write that may have ended within a record: no other may follow
}

// collect begins a long write: its records wait for flush.
func (r *records) collect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.out, _ = pool.Get().(*[]byte); r.out == nil {
		r.out = new([]byte)
	}
}

// Write implements net.Conn.
func (r *records) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.out != nil {
		*r.out = append(*r.out, b...)
		return len(b), nil
	}
	if len(r.rest) > 0 {
		r.more += len(b)
	}
	if r.err == nil {
		r.err = r.send(b)
	}
	return len(b), r.err
}

// send writes b, after what is left of earlier writes. TLS could not continue after a part of
// a record, so records keeps the rest. TLS itself adds to it: the other side can request any number of
// new keys without reading the answers.
func (r *records) send(b []byte) error {
	if len(r.rest) > 0 {
		r.rest = append(r.rest, b...)
		b = r.rest
	}
	n, err := r.Conn.Write(b)
	switch {
	case !errors.Is(err, netloop.ErrAgain):
		r.rest, r.more = nil, 0
		return err //nolint:wrapcheck // the error is clear without context
	case r.more > maxMore:
		return errUnread
	case len(r.rest) > 0:
		r.rest = r.rest[n:]
	default:
		r.rest = append(r.rest, b[n:]...)
	}
	return nil
}

// flush sends the collected records.
func (r *records) flush() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil && len(*r.out) > 0 {
		r.err = r.send(*r.out)
	}
	*r.out = (*r.out)[:0]
	pool.Put(r.out)
	r.out = nil
	return r.err
}

// finish returns ErrAgain if there is a rest. With retry set it first tries to send that.
func (r *records) finish(retry bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if retry && r.err == nil && len(r.rest) > 0 {
		r.err = r.send(nil)
	}
	if r.err == nil && len(r.rest) > 0 {
		return netloop.ErrAgain
	}
	return r.err
}
