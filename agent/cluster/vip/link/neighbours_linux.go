package link

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

const (
	probes       = 3
	probeTimeout = 50 * time.Millisecond
)

// neighbours speaks to the other machines of a network about one address.
type neighbours interface {
	announce() error
	ask() error
	// answer waits until another machine claims the address, and names that machine.
	answer() (string, error)
	SetReadDeadline(time.Time) error
	Close() error
}

func (a *Address) dial() (neighbours, error) {
	at, err := a.running()
	if err != nil {
		return nil, err
	}
	ip := a.prefix.Addr()
	if ip.Is4() {
		c, err := packet.Listen(at, packet.Datagram, unix.ETH_P_ARP, nil) // arp.Dial needs an IPv4 address there
		return arpNeighbours{c, ip, at.HardwareAddr}, err
	}
	c, _, err := ndp.Listen(at, ndp.Unspecified)
	return ndpNeighbours{c, ip, at.HardwareAddr}, err
}

// Announce tells the network that the address is at this machine.
func (a *Address) Announce() error {
	n, err := a.dial()
	if err != nil {
		return err
	}
	return errors.Join(n.announce(), n.Close())
}

// Probe returns an error if another machine answers for the address.
func (a *Address) Probe() (err error) {
	n, err := a.dial()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	for range probes {
		if err := errors.Join(n.ask(), n.SetReadDeadline(time.Now().Add(probeTimeout))); err != nil {
			return err
		}
		switch who, err := n.answer(); {
		case err == nil:
			return fmt.Errorf("the address is in use by %s, which is not a member or cannot be reached", who)
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
	}
	return nil
}

// arpNeighbours sends the probes and announcements of RFC 5227.
type arpNeighbours struct {
	*packet.Conn
	ip  netip.Addr
	own net.HardwareAddr
}

func (n arpNeighbours) announce() error { return n.request(n.ip) }

func (n arpNeighbours) ask() error { return n.request(netip.IPv4Unspecified()) }

func (n arpNeighbours) request(from netip.Addr) error {
	p, err := arp.NewPacket(arp.OperationRequest, n.own, from, make(net.HardwareAddr, 6), n.ip)
	if err != nil {
		return err
	}
	b, err := p.MarshalBinary()
	if err == nil {
		_, err = n.WriteTo(b, &packet.Addr{HardwareAddr: net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}})
	}
	return err
}

func (n arpNeighbours) answer() (string, error) {
	for b := make([]byte, 128); ; {
		size, _, err := n.ReadFrom(b)
		if err != nil {
			return "", err
		}
		var p arp.Packet
		if p.UnmarshalBinary(b[:size]) == nil && p.SenderIP == n.ip && !bytes.Equal(p.SenderHardwareAddr, n.own) {
			return p.SenderHardwareAddr.String(), nil
		}
	}
}

// ndpNeighbours sends the solicitations and advertisements of RFC 4861.
type ndpNeighbours struct {
	*ndp.Conn
	ip  netip.Addr
	own net.HardwareAddr
}

func (n ndpNeighbours) announce() error {
	return n.WriteTo(&ndp.NeighborAdvertisement{
		Override: true, TargetAddress: n.ip,
		Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: n.own}},
	}, nil, netip.IPv6LinkLocalAllNodes())
}

func (n ndpNeighbours) ask() error {
	group, err := ndp.SolicitedNodeMulticast(n.ip)
	if err != nil {
		return err
	}
	return n.WriteTo(&ndp.NeighborSolicitation{
		TargetAddress: n.ip,
		Options:       []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: n.own}},
	}, nil, group)
}

func (n ndpNeighbours) answer() (string, error) {
	for {
		m, _, _, err := n.ReadFrom()
		if err != nil {
			return "", err
		}
		ad, ok := m.(*ndp.NeighborAdvertisement)
		if !ok || ad.TargetAddress != n.ip {
			continue
		}
		for _, option := range ad.Options {
			if at, ok := option.(*ndp.LinkLayerAddress); ok && !bytes.Equal(at.Addr, n.own) {
				return at.Addr.String(), nil
			}
		}
	}
}
