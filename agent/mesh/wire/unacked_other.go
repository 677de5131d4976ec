//go:build !linux

package wire

import (
	"net"
	"time"
)

// LimitUnacked does nothing on this system.
func LimitUnacked(net.Conn, time.Duration) {}

// isAcknowledged cannot tell on this system.
func isAcknowledged(net.Conn) bool { return false }
