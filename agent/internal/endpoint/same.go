package endpoint

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"
)

// Same reports whether two addresses are names of one socket, or of one port at one IP address.
func Same(ctx context.Context, a, b string) bool {
	if a == b {
		return true
	}
	if IsSocket(a) && IsSocket(b) {
		first, err := os.Stat(a)
		second, other := os.Stat(b)
		return err == nil && other == nil && os.SameFile(first, second)
	}
	hostA, portA, _ := net.SplitHostPort(a) // a socket has no port
	hostB, portB, _ := net.SplitHostPort(b)
	if portA != portB {
		return false
	}
	ips := resolve(ctx, hostA)
	return slices.ContainsFunc(resolve(ctx, hostB), func(ip netip.Addr) bool { return slices.Contains(ips, ip) })
}

// resolveTime is how long resolve waits for a name server.
const resolveTime = time.Second

// resolve returns the IP addresses of a host, or none if it cannot find them.
func resolve(ctx context.Context, host string) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, resolveTime)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", cmp.Or(host, "0.0.0.0"))
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	return ips
}
