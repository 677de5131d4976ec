//go:build !unix

package activation

import (
	"net"
	"net/netip"
)

func open(int, netip.AddrPort) net.Listener { return nil }

func openPacket(int, netip.AddrPort) net.PacketConn { return nil }

func openUnix(int, string) net.Listener { return nil }

func listensAt(int) string { return "" }
