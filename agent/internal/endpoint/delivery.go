package endpoint

import (
	"net"
	"syscall"
	"time"
)

// keepAlive ends a silent connection within 13 s after the other machine has gone, or a firewall has forgotten it.
// It outlasts an outage of 5 s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 4}

// Delivery is what has become of the bytes that were written to a connection.
type Delivery uint8

// The states of a delivery.
const (
	Delivered      Delivery = iota // or the connection cannot tell
	Underway                       // also while the application does not read: its machine says that it has no room
	Unacknowledged                 // TCP has sent them again, and the other machine has said nothing since
)

// DeliveryOf asks the kernel about a TCP connection. That may also be below TLS, or carry nc as one of its streams.
func DeliveryOf(nc net.Conn) (d Delivery) {
	switch c := nc.(type) {
	case interface{ NetConn() net.Conn }:
		return DeliveryOf(c.NetConn())
	case interface{ SharedConn() net.Conn }:
		return DeliveryOf(c.SharedConn())
	case interface{ WithSocket(func(fd int)) }:
		c.WithSocket(func(fd int) { d = deliveryAt(fd) })
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { d = deliveryAt(int(fd)) }) // a closed connection fails at its next read
		}
	}
	return d
}
