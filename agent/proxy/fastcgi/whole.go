package fastcgi

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/proxy/spool"
)

// patience is how long a script may pause in reading its body after the connection was closed. Until
// then it does not learn that its client is gone, so one that never reads keeps its worker.
const patience = 5 * time.Minute

// inWindow is the size of a body that a server receives before it reads any.
const inWindow = 32 << 10

var errNoRoom = &rejection{status: http.StatusInsufficientStorage, text: "there is no room for the body at the instance's agent"}

// Room returns an empty buffer for the body that a client has sent to another agent.
type Room func(client string) *spool.Buffer

// Whole is a Conn whose script gets its whole body or does not start. php-fpm takes a closed
// connection for the end of the body, and runs the script with what it has, even if no worker had
// accepted the connection yet. So a script starts only when its body is stored at this agent, and Close
// sends the rest in the background. Event loops cannot use it, because it waits for the disk.
type Whole struct {
	*Conn
	room Room // nil: the caller has stored the body

	reading sync.Mutex // held by Read
	writing sync.Mutex // held by Write; guards body, size and started
	body    *spool.Buffer
	size    int64 // of the body
	started bool  // the server may have all that it needs to start the script

	closing sync.Mutex // keeps the caller's deadlines from replacing those that follow Close
	closed  atomic.Bool
}

// Stored returns c for a request whose body the caller has stored, and writes after the headers.
func (c *Conn) Stored(body *spool.Buffer) *Whole {
	return &Whole{Conn: c, body: body.Share(), size: body.Size()}
}

// Relayed returns c for another agent's request, whose body it stores first.
func (c *Conn) Relayed(room Room) *Whole { return &Whole{Conn: c, room: room} }

// Write is Conn.Write.
func (w *Whole) Write(p []byte) (int, error) {
	if !w.writing.TryLock() { // finish has it
		return 0, net.ErrClosed
	}
	defer w.writing.Unlock()
	if w.rejected.Load() != nil {
		return len(p), nil
	}
	if w.room == nil || w.started {
		n, err := w.Conn.Write(p)
		w.started = w.started || err == nil && w.request.begun
		return n, w.unlessClosed(err)
	}
	err := w.hold(p)
	if r, ok := errors.AsType[*rejection](err); ok {
		err = w.reject(r)
	}
	if err != nil {
		return 0, w.unlessClosed(err)
	}
	return len(p), nil
}

// hold keeps the next bytes of a request, and sends the request once they complete it.
func (w *Whole) hold(p []byte) (err error) {
	e := &w.request
	if !e.begun {
		if w.unsent, p, err = e.begin(nil, p); !e.begun {
			return err
		}
		if w.size = e.left; int64(len(p)) >= e.left {
			if w.unsent, err = e.appendBody(w.unsent, p); err == nil {
				_, err = w.Conn.Write(nil)
			}
			w.started = err == nil
			return err
		}
		if w.body = w.room(e.client); w.body.Fits(e.left) != nil {
			return errNoRoom
		}
		// php-fpm closes a connection that is silent for 5 s. After this record it waits for the variables.
		const first = headerLen + len(beginResponder)
		if _, err := w.Conn.Conn.Write(w.unsent[:first]); err != nil {
			return err
		}
		w.unsent = w.unsent[first:]
	}
	switch size := w.body.Size() + int64(len(p)); {
	case size > e.left:
		return errExcess
	case w.body.Put(p, w.body.Size()) != nil:
		return errNoRoom
	case size < e.left:
		return nil
	}
	w.started = true
	if err = w.sendRest(func() {}); err == nil {
		w.body.Free() // the response may take long
		w.body = nil
	}
	return err
}

// sendRest sends what the server has not received of the request. It calls before for each piece.
func (w *Whole) sendRest(before func()) error {
	space := make([]byte, min(w.request.left, maxContent))
	for len(w.unsent) > 0 || w.request.left > 0 {
		piece := space[:min(w.request.left, maxContent)]
		if err := w.body.Get(piece, w.body.Size()-w.request.left); err != nil {
			return err
		}
		before()
		if _, err := w.Conn.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// Read is Conn.Read.
func (w *Whole) Read(p []byte) (int, error) {
	if !w.reading.TryLock() { // finish has it
		return 0, net.ErrClosed
	}
	defer w.reading.Unlock()
	n, err := w.Conn.Read(p)
	return n, w.unlessClosed(err)
}

// unlessClosed hides the deadline by which Close interrupts a call.
func (w *Whole) unlessClosed(err error) error {
	if err != nil && w.closed.Load() {
		return net.ErrClosed
	}
	return err
}

// Close interrupts Read and Write, and does not wait for the script.
func (w *Whole) Close() error {
	w.closing.Lock()
	defer w.closing.Unlock()
	if !w.closed.Swap(true) {
		_ = w.Conn.SetDeadline(time.Unix(1, 0)) // fails only on a closed connection
		go w.finish()
	}
	return nil
}

// finish sends a started script the rest of its body, and closes the connection.
func (w *Whole) finish() {
	defer contain.Panic(contain.Proxy, nil)
	w.writing.Lock()
	w.reading.Lock()
	defer func() { w.body.Free() }()
	defer w.Conn.Close() //nolint:errcheck // nobody is left to tell
	isSent := w.body == nil || w.request.left == 0 && len(w.unsent) == 0
	if !w.started || isSent && (w.size <= inWindow || w.err != nil) {
		return
	}
	_ = w.Conn.SetReadDeadline(time.Time{})
	ended := make(chan struct{})
	go func() { // the script may write before it reads
		defer close(ended)
		_, _ = io.Copy(io.Discard, w.Conn.Conn)
	}()
	if !isSent && w.sendRest(func() { _ = w.Conn.SetWriteDeadline(time.Now().Add(patience)) }) != nil {
		return
	}
	w.body.Free()
	w.body = nil
	// Over TCP, output for a closed connection makes the kernel drop what it has not sent yet.
	_ = w.Conn.SetReadDeadline(time.Now().Add(patience))
	<-ended
}

// SetDeadline implements net.Conn.
func (w *Whole) SetDeadline(t time.Time) error { return w.setIfOpen(w.Conn.SetDeadline, t) }

// SetReadDeadline implements net.Conn.
func (w *Whole) SetReadDeadline(t time.Time) error { return w.setIfOpen(w.Conn.SetReadDeadline, t) }

// SetWriteDeadline implements net.Conn.
func (w *Whole) SetWriteDeadline(t time.Time) error { return w.setIfOpen(w.Conn.SetWriteDeadline, t) }

func (w *Whole) setIfOpen(set func(time.Time) error, t time.Time) error {
	w.closing.Lock()
	defer w.closing.Unlock()
	if w.closed.Load() {
		return net.ErrClosed
	}
	return set(t)
}
