//go:build !linux

package forward

import "net"

// writeMore writes nothing on these systems.
func writeMore(*net.TCPConn, []byte) int { return 0 }
