package endpoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
)

// MaxPath is the length of the longest path of a unix socket on Linux.
const MaxPath = 107

// fullPause is the time between attempts to connect to a unix socket whose backlog is full.
const fullPause = 10 * time.Millisecond

// IsSocket reports whether an address is the path of a unix socket.
func IsSocket(addr string) bool { return strings.HasPrefix(addr, "/") }

// Dial connects for a client of the proxy, see descriptors.Reserve.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	return DialWith(ctx, &net.Dialer{Control: descriptors.Reserve}, addr)
}

// DialWith connects with a dialer. The error is ECONNREFUSED if nothing listens at the address.
func DialWith(ctx context.Context, d *net.Dialer, addr string) (net.Conn, error) {
	if !IsSocket(addr) {
		return d.DialContext(ctx, "tcp", addr) //nolint:wrapcheck // the error names the address
	}
	for {
		nc, err := d.DialContext(ctx, "unix", addr)
		switch {
		case errors.Is(err, fs.ErrNotExist): // servers remove their socket when they exit
			return nil, fmt.Errorf("%w: %w", syscall.ECONNREFUSED, err)
		case errors.Is(err, fs.ErrPermission):
			return nil, fmt.Errorf("%w: the agent's user needs write access to the socket", err)
		case !errors.Is(err, syscall.EAGAIN):
			return nc, err //nolint:wrapcheck // as above
		}
		// The backlog is full. With TCP the kernel would try again.
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("the backlog of %s is full: %w", addr, ctx.Err())
		case <-time.After(fullPause):
		}
	}
}
