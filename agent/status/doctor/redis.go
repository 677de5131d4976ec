package doctor

import (
	"fmt"
	"net/netip"

	"github.com/rondel-project/rondel/agent/config"
)

// sharedSpace has the addresses of carriers' NAT and of VPNs such as Tailscale. The internet does not route them.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// thisMachine returns the addresses of this machine, or none if the system does not tell them.
func thisMachine() []config.HostAddress {
	host, _ := config.ThisHost()
	return host.Addresses
}

// redisPort warns if the Redis port has a public address, unless it demands both TLS and a token.
func (f *findings) redisPort(cfg *config.Runtime, machine []config.HostAddress) {
	r, risk := cfg.Redis, "anybody can try to guess its password"
	switch {
	case !r.IsRemote():
		return
	case r.Plaintext, cfg.API.CertFile == "":
		risk = "its password and all sessions travel in plain text"
	case r.Password == "":
		return
	}
	addrs := []netip.Addr{r.Address.Addr()}
	if r.Address.Addr().IsUnspecified() {
		for _, a := range machine {
			addrs = append(addrs, a.Addr)
		}
		for _, virtual := range cfg.VirtualIP.Addresses {
			addrs = append(addrs, virtual.Addr())
		}
	}
	for _, addr := range addrs {
		if addr.IsGlobalUnicast() && !addr.IsPrivate() && !sharedSpace.Contains(addr) {
			f.warn("ports", fmt.Sprintf("the Redis port listens on the public address %s, and %s", netip.AddrPortFrom(addr, r.Address.Port()), risk),
				"set redis.address to a private address, or close the port in the firewall")
		}
	}
}
