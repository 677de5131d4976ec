package link

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/needtest"
)

func TestHoldBack_onlyItsAddresses(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t) // on Linux 7.3 the filter needs CAP_NET_ADMIN
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	l, err := plain.Listen(t.Context(), "tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	a, b, six, far := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"), netip.IPv6Loopback(), netip.MustParseAddr("::2")
	local := []netip.Addr{a, b}
	if probe, err := net.Listen("tcp", "[::1]:0"); err == nil { // containers may lack IPv6
		local, _ = append(local, six), probe.Close()
	}
	for _, held := range [][]netip.Addr{{a}, {far, b}, {a, six}, nil} {
		if err := HoldBack(l.(*net.TCPListener), held); err != nil {
			t.Fatal(err)
		}
		for _, ip := range local {
			waits, limit := slices.Contains(held, ip), time.Minute
			if waits {
				limit = 100 * time.Millisecond
			}
			c, err := net.DialTimeout("tcp", netip.AddrPortFrom(ip, l.Addr().(*net.TCPAddr).AddrPort().Port()).String(), limit)
			if err == nil {
				_ = c.Close()
			}
			if os.IsTimeout(err) != waits || !waits && err != nil {
				t.Errorf("%s while %s are held back: %v", ip, held, err)
			}
		}
	}
}
