package link

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

const (
	// A member's probes and announcements carry this mark, its reach and its rank. They are in six bytes that other
	// machines ignore: ARP's target hardware address, or an NDP option for experiments (RFC 4727).
	mark       = "RNDL"
	markOption = 253
)

// neighbours speaks to the other machines of a network about one address.
type neighbours interface {
	announce(marked []byte) error
	ask(marked []byte) error
	// next waits for the next packet.
	next() (heard, error)
	SetReadDeadline(time.Time) error
	Close() error
}

// heard is what another machine has said about the address. It is zero for all other packets.
type heard struct {
	Claim
	member bool // the packet has the mark
}

func marked(rank uint8, reach int8) []byte { return append([]byte(mark), byte(reach), rank) }

// readMark takes over what marked has returned, and ignores other bytes.
func (h *heard) readMark(b []byte) {
	if rest, ok := bytes.CutPrefix(b, []byte(mark)); ok && len(rest) == 2 {
		h.member, h.Reach, h.Rank = true, int8(rest[0]), rest[1]
	}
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
	if err != nil {
		return nil, err
	}
	var types ipv6.ICMPFilter
	types.SetAll(true)
	types.Accept(ipv6.ICMPTypeNeighborSolicitation)
	types.Accept(ipv6.ICMPTypeNeighborAdvertisement)
	if err := errors.Join(c.SetICMPFilter(&types), c.SetControlMessage(ipv6.FlagHopLimit|ipv6.FlagInterface, true)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return ndpNeighbours{c, ip, at.HardwareAddr, at.Index}, nil
}

// Announce tells the network that the address is at this machine. Another holder that listens learns rank and reach.
func (a *Address) Announce(rank uint8, reach int8) error {
	n, err := a.dial()
	if err != nil {
		return err
	}
	return errors.Join(n.announce(marked(rank, reach)), n.Close())
}

// Probe returns an [InUseError] if another machine answers for the address. A holder that listens learns the rank.
func (a *Address) Probe(rank uint8) (err error) {
	n, err := a.dial()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	for sent := range Probes {
		if err := errors.Join(n.ask(marked(rank, 0)), n.SetReadDeadline(time.Now().Add(ProbeTime/Probes))); err != nil {
			return err
		}
		holder := ""
		if err := listen(n, func(h heard) bool { holder = h.Hardware; return !h.Holds }); err != nil {
			return err
		}
		if holder != "" {
			return &InUseError{Hardware: holder, Sent: sent + 1}
		}
	}
	return nil
}

// Listen calls hear for the claims of other members, until ctx is done.
func (a *Address) Listen(ctx context.Context, hear func(Claim)) error {
	n, err := a.dial()
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = n.SetReadDeadline(time.Now()) })() // it fails only after Close
	err = listen(n, func(h heard) bool {
		if h.member {
			hear(h.Claim)
		}
		return true
	})
	return errors.Join(err, n.Close())
}

// listen calls more for each packet, until it returns false or the read deadline has passed.
func listen(n neighbours, more func(heard) bool) error {
	for {
		switch h, err := n.next(); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil
		case err != nil || !more(h):
			return err
		}
	}
}

// arpNeighbours sends the probes and announcements of RFC 5227.
type arpNeighbours struct {
	*packet.Conn
	ip  netip.Addr
	own net.HardwareAddr
}

func (n arpNeighbours) announce(marked []byte) error { return n.request(n.ip, marked) }

func (n arpNeighbours) ask(marked []byte) error { return n.request(netip.IPv4Unspecified(), marked) }

func (n arpNeighbours) request(from netip.Addr, target net.HardwareAddr) error {
	p, err := arp.NewPacket(arp.OperationRequest, n.own, from, target, n.ip)
	if err != nil {
		return err
	}
	b, err := p.MarshalBinary()
	if err == nil {
		_, err = n.WriteTo(b, &packet.Addr{HardwareAddr: net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}})
	}
	return err
}

func (n arpNeighbours) next() (heard, error) {
	b := make([]byte, 128)
	size, _, err := n.ReadFrom(b)
	if err != nil {
		return heard{}, err
	}
	return n.parse(b[:size]), nil
}

func (n arpNeighbours) parse(b []byte) (h heard) {
	var p arp.Packet
	if p.UnmarshalBinary(b) != nil || bytes.Equal(p.SenderHardwareAddr, n.own) || p.SenderIP != n.ip && p.TargetIP != n.ip {
		return heard{}
	}
	if p.SenderIP == n.ip {
		h.Holds, h.Hardware = true, p.SenderHardwareAddr.String()
	}
	if p.Operation == arp.OperationRequest { // a reply can only repeat the mark of a request
		h.readMark(p.TargetHardwareAddr)
	}
	return h
}

// ndpNeighbours sends the solicitations and advertisements of RFC 4861.
type ndpNeighbours struct {
	*ndp.Conn
	ip    netip.Addr
	own   net.HardwareAddr
	index int // of the interface
}

func (n ndpNeighbours) announce(marked []byte) error {
	return n.WriteTo(&ndp.NeighborAdvertisement{
		Override: true, TargetAddress: n.ip, Options: n.options(ndp.Target, marked),
	}, nil, netip.IPv6LinkLocalAllNodes())
}

func (n ndpNeighbours) ask(marked []byte) error {
	group, err := ndp.SolicitedNodeMulticast(n.ip)
	if err != nil {
		return err
	}
	return n.WriteTo(&ndp.NeighborSolicitation{TargetAddress: n.ip, Options: n.options(ndp.Source, marked)}, nil, group)
}

func (n ndpNeighbours) options(own ndp.Direction, marked []byte) []ndp.Option {
	return []ndp.Option{&ndp.LinkLayerAddress{Direction: own, Addr: n.own}, &ndp.RawOption{Type: markOption, Length: 1, Value: marked}}
}

func (n ndpNeighbours) next() (heard, error) {
	m, header, _, err := n.ReadFrom()
	if err != nil || header == nil {
		return heard{}, err
	}
	// The socket also gets the packets of other interfaces, and those that a router has forwarded.
	if header.IfIndex != n.index || header.HopLimit != ndp.HopLimit {
		return heard{}, nil
	}
	return n.parse(m), nil
}

func (n ndpNeighbours) parse(m ndp.Message) (h heard) {
	var options []ndp.Option
	ad, isAd := m.(*ndp.NeighborAdvertisement)
	if isAd && ad.TargetAddress == n.ip {
		options = ad.Options
	} else if probe, ok := m.(*ndp.NeighborSolicitation); ok && probe.TargetAddress == n.ip {
		options = probe.Options
	}
	for _, option := range options {
		switch o := option.(type) {
		case *ndp.LinkLayerAddress:
			if bytes.Equal(o.Addr, n.own) { // multicast returns to its sender
				return heard{}
			}
			if isAd {
				h.Holds, h.Hardware = true, o.Addr.String()
			}
		case *ndp.RawOption:
			if o.Type == markOption {
				h.readMark(o.Value)
			}
		}
	}
	return h
}
