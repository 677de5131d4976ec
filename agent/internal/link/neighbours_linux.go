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

	// A probe carries this mark and its sender's rank, in six bytes that other machines ignore: ARP's target
	// hardware address, or an NDP option for experiments (RFC 4727).
	mark       = "RNDL\x00"
	markOption = 253
)

// neighbours speaks to the other machines of a network about one address.
type neighbours interface {
	announce() error
	ask(rank uint8) error
	// next waits for another machine's next packet about the address.
	next() (heard, error)
	SetReadDeadline(time.Time) error
	Close() error
}

// heard is what another machine has said about the address.
type heard struct {
	holder string // the hardware address of a machine that has it
	rank   uint8  // of a member that wants it
}

func marked(rank uint8) []byte { return append([]byte(mark), rank) }

// rankIn returns the rank in what marked has returned, and 0 for other bytes.
func rankIn(b []byte) uint8 {
	if rest, ok := bytes.CutPrefix(b, []byte(mark)); ok && len(rest) == 1 {
		return rest[0]
	}
	return 0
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

// Probe returns an error if another machine answers for the address. A holder that listens learns the rank.
func (a *Address) Probe(rank uint8) (err error) {
	n, err := a.dial()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	for range probes {
		if err := n.ask(rank); err != nil {
			return err
		}
		holder := ""
		if err := listen(n, probeTimeout, func(h heard) bool { holder = h.holder; return holder == "" }); err != nil {
			return err
		}
		if holder != "" {
			return fmt.Errorf("the address is in use by %s, which is not a member or cannot be reached", holder)
		}
	}
	return nil
}

// Listen waits, and returns the highest rank of the members that have probed for the address meanwhile.
func (a *Address) Listen(d time.Duration) (rank uint8, err error) {
	n, err := a.dial()
	if err != nil {
		return 0, err
	}
	err = listen(n, d, func(h heard) bool { rank = max(rank, h.rank); return true })
	return rank, errors.Join(err, n.Close())
}

// listen calls more for what other machines say, until it returns false or the time is over.
func listen(n neighbours, d time.Duration, more func(heard) bool) error {
	if err := n.SetReadDeadline(time.Now().Add(d)); err != nil {
		return err
	}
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

func (n arpNeighbours) announce() error { return n.request(n.ip, make(net.HardwareAddr, 6)) }

func (n arpNeighbours) ask(rank uint8) error { return n.request(netip.IPv4Unspecified(), marked(rank)) }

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
	for b := make([]byte, 128); ; {
		size, _, err := n.ReadFrom(b)
		if err != nil {
			return heard{}, err
		}
		switch p := new(arp.Packet); {
		case p.UnmarshalBinary(b[:size]) != nil || bytes.Equal(p.SenderHardwareAddr, n.own):
		case p.SenderIP == n.ip:
			return heard{holder: p.SenderHardwareAddr.String()}, nil
		case p.TargetIP == n.ip:
			return heard{rank: rankIn(p.TargetHardwareAddr)}, nil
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

func (n ndpNeighbours) ask(rank uint8) error {
	group, err := ndp.SolicitedNodeMulticast(n.ip)
	if err != nil {
		return err
	}
	return n.WriteTo(&ndp.NeighborSolicitation{
		TargetAddress: n.ip,
		Options: []ndp.Option{
			&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: n.own},
			&ndp.RawOption{Type: markOption, Length: 1, Value: marked(rank)},
		},
	}, nil, group)
}

func (n ndpNeighbours) next() (heard, error) {
	for {
		m, _, _, err := n.ReadFrom()
		if err != nil {
			return heard{}, err
		}
		if ad, ok := m.(*ndp.NeighborAdvertisement); ok && ad.TargetAddress == n.ip {
			for _, option := range ad.Options {
				if at, ok := option.(*ndp.LinkLayerAddress); ok && !bytes.Equal(at.Addr, n.own) {
					return heard{holder: at.Addr.String()}, nil
				}
			}
		}
		if probe, ok := m.(*ndp.NeighborSolicitation); ok && probe.TargetAddress == n.ip {
			for _, option := range probe.Options {
				if raw, ok := option.(*ndp.RawOption); ok && raw.Type == markOption {
					return heard{rank: rankIn(raw.Value)}, nil
				}
			}
		}
	}
}
