//go:build !linux

package wire

import "net"

// limitUnacked does nothing: only Linux has the option.
func limitUnacked(net.Conn) {}
