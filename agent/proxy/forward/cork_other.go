//go:build !linux

package forward

import "net"

// cork does nothing on these systems.
func cork(*net.TCPConn) (uncork func()) { return func() {} }
