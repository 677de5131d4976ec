package endpoint

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/internal/needtest"
)

func TestOwn_knowsAllAddressesOfItsMachine(t *testing.T) {
	t.Parallel()
	needtest.Namespaces(t)
	network, err := lan.New(1)
	must(t, err)
	t.Cleanup(func() { must(t, network.Close()) })
	host, own := network.Hosts[0], &Own{Virtual: []netip.Addr{netip.MustParseAddr("10.0.0.100")}}
	own.Set("proxy", &net.TCPAddr{IP: net.IPv6unspecified, Port: 80})
	must(t, host.IP("addr add 10.0.0.50/24 dev eth0", "addr add fd00::50/64 dev eth0 nodad preferred_lft 0", "route add local 10.9.0.0/24 dev lo"))
	for _, nonlocalBind := range []string{"0", "1"} { // keepalived's manual recommends 1
		must(t, host.Do(func() error {
			for ip, want := range map[string]error{
				"10.0.0.11": ErrOwn, "10.0.0.50": ErrOwn, "::ffff:10.0.0.50": ErrOwn, "10.9.0.7": ErrOwn, "fd00::11": ErrOwn, "fd00::50": ErrOwn,
				"::1": ErrOwn, "::": ErrOwn, "10.0.0.100": ErrOwn, "10.0.0.12": nil, "fd00::12": nil, "10.8.0.1": nil,
			} {
				if err := os.WriteFile("/proc/sys/net/ipv4/ip_nonlocal_bind", []byte(nonlocalBind), 0); err != nil {
					return err
				}
				if err := own.checkPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 80), use{}); !errors.Is(err, want) {
					t.Errorf("%s with ip_nonlocal_bind = %s: %v, want %v", ip, nonlocalBind, err, want)
				}
			}
			return nil
		}))
	}
}
