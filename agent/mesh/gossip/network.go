package gossip

import (
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/rondel-project/rondel/agent/internal/activation"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// Network sends and receives for gossip. After Close its methods return net.ErrClosed.
type Network interface {
	AddrPort() netip.AddrPort // of this agent
	ReceivePacket(b []byte) (n int, from netip.AddrPort, err error)
	SendPacket(b []byte, to netip.AddrPort) error
	Accept() (net.Conn, error)
	Dial(to netip.AddrPort, timeout time.Duration) (net.Conn, error)
	Close() error
}

// packetBuffer is how many packets the kernel keeps, in bytes, while this agent is busy.
const packetBuffer = 2 << 20

// sockets is the machine's network: one port for TCP and UDP.
type sockets struct {
	*net.TCPListener
	udp *netloop.PacketConn
}

// listen opens the port. Port 0 picks one.
func listen(at netip.AddrPort) (*sockets, error) {
	tcp, err := activation.Listen("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("listen for gossip on %s: %w", at, err)
	}
	s := &sockets{TCPListener: tcp.(*net.TCPListener)}
	packets, err := activation.ListenPacket("udp", s.AddrPort())
	if err == nil {
		udp := packets.(*net.UDPConn)
		_ = udp.SetReadBuffer(packetBuffer) // a smaller one works too
		s.udp, err = netloop.NewPacketConn(udp)
	}
	if err != nil {
		tcp.Close()
		return nil, fmt.Errorf("listen for gossip on %s: %w", at, err)
	}
	return s, nil
}

// AddrPort implements Network.
func (s *sockets) AddrPort() netip.AddrPort {
	at := s.Addr().(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// ReceivePacket implements Network.
func (s *sockets) ReceivePacket(b []byte) (int, netip.AddrPort, error) {
	return s.udp.ReadFromUDPAddrPort(b)
}

// SendPacket implements Network.
func (s *sockets) SendPacket(b []byte, to netip.AddrPort) error {
	_, err := s.udp.WriteToUDPAddrPort(b, to)
	return err
}

// Dial implements Network.
func (s *sockets) Dial(to netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", to.String(), timeout)
}

// Close implements Network.
func (s *sockets) Close() error {
	err := s.TCPListener.Close()
	if closing := s.udp.Close(); err == nil {
		err = closing
	}
	return err
}
