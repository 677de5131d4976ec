package frontend

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/internal/link"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

const (
	// vacateLimit lets requests of 5 s finish. Clients repeat their attempt to connect after 1, 3 and 7 s.
	vacateLimit = 6 * time.Second
	// lastBytes is how long the kernel may need to deliver responses that the proxy has written.
	lastBytes = 250 * time.Millisecond
)

// Vacate prepares the move of a virtual IP, which breaks all connections to it. It ends each of them after
// its request. New ones wait until resume is called. The machine's other addresses serve on.
func (f *Frontend) Vacate(ctx context.Context, ip netip.Addr) (resume func()) {
	f.holdBack(ip, true)
	began := time.Now()
	if !poll(ctx, vacateLimit, func() bool { return f.proxy.Vacate(ip, time.Since(began)) }) {
		f.log.Warn("a virtual IP moves although requests are running", "address", ip, "waited", time.Since(began).Round(time.Second))
	}
	time.Sleep(lastBytes)
	return func() { f.holdBack(ip, false) }
}

// holdBack has new clients of an address wait, or accepts them again.
func (f *Frontend) holdBack(ip netip.Addr, on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.vacating = slices.DeleteFunc(f.vacating, func(a netip.Addr) bool { return a == ip }); on {
		f.vacating = append(f.vacating, ip)
	}
	f.proxy.SetRetiring(len(f.vacating) > 0)
	for _, p := range f.ports.open {
		f.prepareSocket(p.Listener)
	}
}

// prepareSocket sets the options that virtual IPs need at a listener. One from the service manager still has
// those of the last process.
func (f *Frontend) prepareSocket(l net.Listener) {
	if secure, ok := l.(*listener.TLS); ok {
		l = secure.Listener
	}
	socket, ok := l.(syscall.Conn)
	if !ok {
		return
	}
	err := link.HoldBack(socket, f.vacating)
	if len(f.config.Load().VirtualIP.Addresses) == 0 {
		return
	}
	if err = errors.Join(err, link.KeepSending(socket)); err != nil && !errors.Is(err, net.ErrClosed) {
		f.log.Warn("connections may hang or fail when a virtual IP moves", "addr", l.Addr(), "error", err)
	}
}
