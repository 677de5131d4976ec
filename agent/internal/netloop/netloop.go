package netloop

import (
	"errors"
	"net"
	"os"
	"time"
)

// timeSlice is how long one kind of work goes on while others wait: each queue of a loop, and the
// goroutines of a Pacer.
const timeSlice = time.Millisecond

// ErrUnsupported is returned by New on systems without epoll.
var ErrUnsupported = errors.New("no event loop on this system")

// ErrClosed is returned by Add after the end of the loop.
var ErrClosed = errors.New("the event loop has ended")

// ErrAgain is returned by Read and Write if they would have to wait. As a net.Error it is
// temporary: crypto/tls then continues with the next read.
var ErrAgain error = again{}

type again struct{}

func (again) Error() string   { return "the connection is not ready" }
func (again) Timeout() bool   { return false }
func (again) Temporary() bool { return true }

// Handler is called by the loop. It must not block.
type Handler interface {
	// Ready is called when something has arrived since the last Read. hup means that the
	// other side has closed its half, or that the connection has failed. The next call comes
	// when more arrives, so the handler must read until Read returns less than it could.
	// Ready may be called once more after Remove. After Writable it is also called when the
	// connection accepts data.
	Ready(hup bool)
}

// Options are the options of a Loop.
type Options struct {
	// Round, if set, is called in the loop's goroutine after each round of handlers.
	Round func()
	// Loops, if positive, is the number of loops in a pool.
	Loops int
	// Failed, if set, is called with the error that has ended a loop of a pool.
	Failed func(error)
}

// NetConn turns a descriptor into a connection of package net, which owns it from then on.
// After an error it has closed the descriptor, and the connection is a broken one.
func NetConn(fd int) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), "tcp")
	defer f.Close()
	nc, err := net.FileConn(f)
	if err != nil {
		return BrokenConn{Err: err}, err //nolint:wrapcheck // the caller adds the context
	}
	return nc, nil
}
