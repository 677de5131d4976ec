package activation

import (
	"errors"
	"net"
	"testing"
)

// passed stands in for a socket of the service manager.
type passed struct{ isClosed bool }

func (p *passed) Close() error {
	p.isClosed = true
	return nil
}

func TestCheckFamily_refusesIPv6OnlyForAnIPv4Network(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		network string
		ip      net.IP
		want    error
	}{
		{"tcp", net.IPv6unspecified, nil}, {"tcp", net.IPv4zero, nil}, {"tcp4", net.IPv4zero, nil},
		{"tcp4", net.IPv6unspecified, ErrIPv6}, {"udp4", net.IPv6unspecified, ErrIPv6},
	} {
		socket := &passed{}
		if _, err := checkFamily(c.network, socket, &net.TCPAddr{IP: c.ip, Port: 80}); !errors.Is(err, c.want) || socket.isClosed != (c.want != nil) {
			t.Errorf("%s at %s: got %v, closed: %t", c.network, c.ip, err, socket.isClosed)
		}
	}
}
