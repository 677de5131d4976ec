package netloop

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// maxEvents is the maximum number of connections that one round handles.
const maxEvents = 128

// Loop calls the handlers of connections that are ready. Any goroutine may call Add, Again
// and Remove, also from a handler or from Round.
type Loop struct {
	o      Options
	file   *os.File // epoll; the runtime's poller waits for it
	raw    syscall.RawConn
	epoll  int   // its descriptor
	wakeFD int   // an event descriptor that is always readable, see Wake
	wakeAt int32 // its place

	events [maxEvents]unix.EpollEvent // only for the goroutine of Run
	ready  [maxEvents]Handler

	mu      sync.Mutex // guards all below
	places  []place
	free    []int32
	closed  bool
	inRound bool // handlers are called: what is in later will be, too
	later   []func()
	woken   []int32 // the places whose handlers Wake has called for
}

// place has the handler of one connection. Events contain its generation, so that a late event of
// a removed connection does not reach the next handler at the same place.
type place struct {
	handler    Handler
	generation int32
	fd         int
	woken      bool // it is in Loop.woken
	panicked   bool // its handler has, and its socket is shut down
}

// New returns a loop that does nothing before Run. Call Close if Run is never called.
func New(o Options) (*Loop, error) {
	poll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(poll, true); err != nil { // otherwise NewFile would not use the poller
		unix.Close(poll)
		return nil, os.NewSyscallError("fcntl", err)
	}
	l := &Loop{o: o, file: os.NewFile(uintptr(poll), "epoll"), epoll: poll}
	if l.wakeFD, err = unix.Eventfd(1, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err == nil {
		l.wakeAt, err = l.Add(l.wakeFD, wakeHandler{l})
	}
	if err == nil {
		l.raw, err = l.file.SyscallConn()
	}
	if err == nil {
		err = l.file.SetReadDeadline(time.Time{}) // fails if the runtime cannot poll it
	}
	if err != nil {
		l.Close()
		return nil, fmt.Errorf("epoll in the runtime's poller: %w", err)
	}
	return l, nil
}

// Close ends a loop that does not run. The connections stay open: their handlers own them.
func (l *Loop) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.closed = true
		l.file.Close()
		if l.wakeFD >= 0 {
			unix.Close(l.wakeFD)
		}
	}
}

// Add has h called when something arrives on fd, and once if something has arrived already.
// h must not block. The result is for Remove.
func (l *Loop) Add(fd int, h Handler) (at int32, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return -1, ErrClosed
	}
	if n := len(l.free); n > 0 {
		at, l.free = l.free[n-1], l.free[:n-1]
	} else {
		at = int32(len(l.places))
		l.places = append(l.places, place{})
	}
	p := &l.places[at]
	p.handler, p.fd, p.panicked = h, fd, false
	p.generation++
	event := l.event(at)
	if err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &event); err != nil {
		l.release(at)
		return -1, os.NewSyscallError("epoll_ctl", err)
	}
	return at, nil
}

// Remove ends the calls of a handler, except for one that has begun. The descriptor must
// still be open. Each place is removed once; -1, which Add returns with an error, is
// ignored.
func (l *Loop) Remove(at int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at < 0 {
		return
	}
	if !l.closed {
		unix.EpollCtl(l.epoll, unix.EPOLL_CTL_DEL, l.places[at].fd, nil) // fails only if it was never added
	}
	l.release(at)
}

// CloseSocket is Remove and Close in one system call: the kernel removes a closed descriptor by itself.
func (l *Loop) CloseSocket(at int32, fd int) {
	l.mu.Lock()
	if at >= 0 {
		l.release(at)
	}
	l.mu.Unlock()
	Close(fd)
}

// Again has a handler called once more if there is something to read. A handler that stops
// reading, to give others their turn, calls it.
func (l *Loop) Again(at int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := &l.places[at]; !l.closed && p.handler != nil {
		event := l.event(at)
		unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, p.fd, &event) // fails only if the descriptor is closed
	}
}

// Writable has a handler called once when its connection accepts data, also if it does so
// already. A handler calls it after Write has returned ErrAgain.
func (l *Loop) Writable(at int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := &l.places[at]; !l.closed && p.handler != nil {
		event := l.event(at)
		event.Events |= unix.EPOLLOUT
		unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, p.fd, &event) // fails only if the descriptor is closed
	}
}

// Wake has a handler called soon, even if its connection has nothing to read and accepts no data.
func (l *Loop) Wake(at int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.places[at]
	if l.closed || p.handler == nil || p.woken {
		return
	}
	p.woken = true
	if l.woken = append(l.woken, at); len(l.woken) == 1 {
		l.beginRound()
	}
}

// beginRound ends the present wait.
func (l *Loop) beginRound() {
	event := l.event(l.wakeAt)
	unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, l.wakeFD, &event) // reports it again
}

// wakeHandler calls the handlers for which Wake was called.
type wakeHandler struct{ *Loop }

// Ready implements Handler.
func (l wakeHandler) Ready(bool) {
	l.mu.Lock()
	list := l.woken
	l.woken = nil
	l.mu.Unlock()
	for _, at := range list {
		l.mu.Lock()
		p := &l.places[at]
		h, generation := p.handler, p.generation
		p.woken = false
		l.mu.Unlock()
		if h != nil {
			l.handle(h, at, generation, false)
		}
	}
}

func (l *Loop) event(at int32) unix.EpollEvent {
	return unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET, Fd: at, Pad: l.places[at].generation}
}

func (l *Loop) release(at int32) {
	l.places[at].handler = nil
	l.free = append(l.free, at)
}

// Run calls handlers until ctx ends, and closes the loop.
func (l *Loop) Run(ctx context.Context) error {
	defer l.Close()
	defer context.AfterFunc(ctx, l.interrupt)()
	n := 0
	wait := func(uintptr) bool {
		n = l.poll()
		return n > 0
	}
	for ctx.Err() == nil {
		if err := l.raw.Read(wait); err == nil {
			l.round(n)
		} else if ctx.Err() == nil {
			return fmt.Errorf("event loop: %w", err)
		}
	}
	return nil
}

// maxPolls is how often one round asks for events. What arrives while handlers run belongs
// to the same round: what Later or Options.Round sends then goes together.
const maxPolls = 4

func (l *Loop) round(n int) {
	l.call(n)
	if l.o.Round == nil && !l.hasLater() {
		return
	}
	for i := 1; i < maxPolls; i++ {
		if n = l.poll(); n == 0 {
			break
		}
		l.call(n)
	}
	for l.hasLater() {
		l.mu.Lock()
		list := l.later
		l.later = nil
		l.mu.Unlock()
		for _, f := range list {
			contain.Run(contain.Loop, f)
		}
		l.mu.Lock()
		if l.later == nil {
			clear(list)
			l.later = list[:0]
		}
		l.mu.Unlock()
	}
	if l.o.Round != nil {
		contain.Run(contain.Loop, l.o.Round)
	}
}

// Later has f called once at the end of the present round, before Options.Round. If there is none, it
// begins one.
func (l *Loop) Later(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.later = append(l.later, f); !l.inRound && !l.closed {
		l.beginRound()
	}
}

// hasLater reports whether functions of Later have to be called before the round ends.
func (l *Loop) hasLater() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inRound = len(l.later) > 0
	return l.inRound
}

// poll returns the number of connections that are ready.
func (l *Loop) poll() int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(l.epoll), uintptr(unsafe.Pointer(&l.events[0])), maxEvents, 0, 0, 0)
	if errno != 0 { // EINTR; there are no other errors for an open descriptor
		return 0
	}
	return int(n)
}

// call calls the handlers of the first n events.
func (l *Loop) call(n int) {
	l.mu.Lock()
	l.inRound = true
	for i := range l.events[:n] {
		e := &l.events[i]
		if p := &l.places[e.Fd]; p.generation == e.Pad {
			l.ready[i] = p.handler
		} else {
			l.ready[i] = nil
		}
	}
	l.mu.Unlock()
	for i, h := range l.ready[:n] {
		if h != nil {
			e := &l.events[i]
			l.handle(h, e.Fd, e.Pad, e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0)
		}
	}
	clear(l.ready[:n])
}

// handle calls a handler. After a panic it shuts the socket down: the peer sees the connection
// close, and the handler, which owns the descriptor, gets a hangup.
func (l *Loop) handle(h Handler, at, generation int32, hup bool) {
	defer contain.Panic(contain.Loop, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if p := &l.places[at]; p.generation == generation && p.handler != nil && !p.panicked {
			p.panicked = true // each shutdown is another event
			Shutdown(p.fd)
		}
	})
	h.Ready(hup)
}

// interrupt ends the present wait.
func (l *Loop) interrupt() {
	l.file.SetReadDeadline(time.Unix(1, 0)) // fails only after Close
}

// Detach returns the socket of a TCP or unix connection, and closes the connection. It returns false
// for any other connection, and leaves that as it is.
func Detach(nc net.Conn) (fd int, ok bool) {
	switch nc.(type) {
	case *net.TCPConn, *net.UnixConn:
	default:
		return 0, false
	}
	raw, err := nc.(syscall.Conn).SyscallConn()
	if err != nil {
		return 0, false
	}
	// The result is a duplicate: the original descriptor stays in the runtime's poller,
	// which would be woken as well.
	var dupErr error
	if err := raw.Control(func(own uintptr) {
		fd, dupErr = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0)
	}); err != nil || dupErr != nil {
		return 0, false
	}
	nc.Close()
	return fd, true
}
