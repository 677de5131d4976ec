//go:build !linux

package link

import (
	"errors"
	"net/netip"
	"syscall"
	"time"
)

// Address is one virtual IP at a network interface.
type Address interface {
	Renew() error
	Remove() error
	Announce() error
	Probe(rank uint8) error
	Listen(d time.Duration) (rank uint8, err error)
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
