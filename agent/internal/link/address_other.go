//go:build !linux

package link

import (
	"context"
	"errors"
	"net/netip"
	"syscall"
)

// Address is one virtual IP at a network interface.
type Address interface {
	Renew() (hardware string, err error)
	Remove() error
	Announce(rank uint8, reach int8) error
	Probe(rank uint8) error
	Listen(ctx context.Context, hear func(Claim)) error
}

// Open fails on this system.
func Open(netip.Prefix, string) (Address, error) {
	return nil, errors.New("virtual IPs need Linux")
}

// Held returns no addresses on this system.
func Held() []netip.Addr { return nil }

// HoldBack does nothing on this system.
func HoldBack(syscall.Conn, []netip.Addr) error { return nil }

// KeepSending does nothing on this system.
func KeepSending(syscall.Conn) error { return nil }
