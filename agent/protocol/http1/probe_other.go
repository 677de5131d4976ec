//go:build !unix

package http1

import "net"

// probe cannot check an idle connection on this system: the first read notices that it is
// closed.
type probe struct{}

func (*probe) init(net.Conn) {}

func (*probe) readable() bool { return false }
