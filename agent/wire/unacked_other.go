//go:build !linux

package wire

import "net"

// limitUnacked does nothing: only Linux has the option.
func limitUnacked(net.Conn) {}

// isAcknowledged cannot tell on this system.
func isAcknowledged(net.Conn) bool { return false }
