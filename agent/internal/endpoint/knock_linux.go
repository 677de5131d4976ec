package endpoint

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Knock reports whether something listens at an address, as Dial would, but the server accepts no connection.
func (d Dialer) Knock(ctx context.Context, addr string) error {
	if IsSocket(addr) {
		// A datagram socket finds out that a stream socket is bound there, and does not reach it.
		nc, err := new(net.Dialer).DialContext(ctx, "unixgram", addr)
		switch {
		case errors.Is(err, syscall.EPROTOTYPE):
			return nil
		case err == nil:
			return errors.Join(errors.New(addr+" is no stream socket"), nc.Close())
		}
		return explain(err)
	}
	// The last packet of the handshake is delayed, and a reset takes its place.
	dialer := d.dialer(addr)
	guard := dialer.Control
	dialer.Control = func(network, resolved string, c syscall.RawConn) error {
		return errors.Join(guard(network, resolved, c), c.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0) // without these it is a plain connection
			_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		}))
	}
	nc, err := dialer.DialContext(ctx, "tcp", d.pinned(addr))
	if err != nil {
		return err
	}
	return nc.Close()
}
