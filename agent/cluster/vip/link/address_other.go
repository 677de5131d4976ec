//go:build !linux

package link

import (
	"errors"
	"net/netip"
)

// Address is one virtual IP at a network interface.
type Address interface {
	Renew() error
	Remove() error
	Announce() error
	Probe() error
}

// Open fails on this system.
func Open(netip.Prefix, string) (Address, error) {
	return nil, errors.New("virtual IPs need Linux")
}

// Held returns no addresses on this system.
func Held() []netip.Addr { return nil }
