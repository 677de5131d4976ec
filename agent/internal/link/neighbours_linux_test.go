package link

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"golang.org/x/net/ipv6"

	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/internal/needtest"
)

var (
	ownMAC, otherMAC = net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 2}

	overARP = arpNeighbours{ip: netip.MustParseAddr("10.0.0.100"), own: ownMAC}
	overNDP = ndpNeighbours{ip: netip.MustParseAddr("fd00::100"), own: ownMAC}
)

// packets returns a probe or an announcement in both protocols.
func packets(tb testing.TB, holds bool, from net.HardwareAddr, mark []byte) (v4, v6 []byte) {
	tb.Helper()
	sender := ndpNeighbours{own: from}
	source := netip.IPv4Unspecified()
	var m ndp.Message = &ndp.NeighborSolicitation{TargetAddress: overNDP.ip, Options: sender.options(ndp.Source, mark)}
	if holds {
		source, m = overARP.ip, &ndp.NeighborAdvertisement{TargetAddress: overNDP.ip, Options: sender.options(ndp.Target, mark)}
	}
	p, err := arp.NewPacket(arp.OperationRequest, from, source, mark, overARP.ip)
	if err == nil {
		v4, err = p.MarshalBinary()
	}
	if err == nil {
		v6, err = ndp.MarshalMessage(m)
	}
	if err != nil {
		tb.Fatal(err)
	}
	return v4, v6
}

func parseNDP(b []byte) heard {
	m, err := ndp.ParseMessage(b)
	if err != nil {
		return heard{}
	}
	return overNDP.parse(m)
}

func TestParse(t *testing.T) {
	const other = "02:00:00:00:00:02"
	for name, c := range map[string]struct {
		holds bool
		from  net.HardwareAddr
		mark  string
		want  heard
	}{
		"a probe":                 {false, otherMAC, "RNDL\x00\x04", heard{Claim{Rank: 4}, true}},
		"an announcement":         {true, otherMAC, string(marked(2, -1)), heard{Claim{true, 2, -1, other}, true}},
		"a holder without a mark": {true, otherMAC, "\x00\x00\x00\x00\x00\x00", heard{Claim{true, 0, 0, other}, false}},
		"a user's question":       {false, otherMAC, "\x00\x00\x00\x00\x00\x00", heard{}},
		"this machine's own":      {true, ownMAC, string(marked(4, 2)), heard{}},
	} {
		v4, v6 := packets(t, c.holds, c.from, []byte(c.mark))
		if a, n := overARP.parse(v4), parseNDP(v6); a != c.want || n != c.want {
			t.Errorf("%s: ARP %+v, NDP %+v, want %+v", name, a, n, c.want)
		}
	}
}

func TestMarkInAReplyIsIgnored(t *testing.T) {
	reply, _ := packets(t, true, otherMAC, marked(4, 2))
	reply[7] = byte(arp.OperationReply)
	if h := overARP.parse(reply); h.member || !h.Holds {
		t.Errorf("%+v", h)
	}
}

// The ranks tell the announcements apart: 2 on eth0, 3 on eth1, and 4 as if a router had forwarded it.
func TestOnlyNeighboursAreHeard(t *testing.T) {
	needtest.Namespaces(t)
	network, err := lan.New(2)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := network.Close(); err != nil {
			t.Error(err)
		}
	}()
	if err := errors.Join(
		network.Hosts[1].IP("link add eth1 up type veth peer name eth1 netns "+network.Hosts[0].Namespace, "address add fd01::1/64 dev eth1 nodad"),
		network.Hosts[0].IP("link set eth1 up"),
	); err != nil {
		t.Fatal(err)
	}
	a := &Address{prefix: netip.PrefixFrom(overNDP.ip, 64), device: "eth0"}
	elsewhere := &Address{prefix: a.prefix, device: "eth1"}
	sending, stop := context.WithCancel(t.Context())
	var sender sync.WaitGroup
	defer sender.Wait()
	defer stop()
	sender.Go(func() {
		t.Log("the sender's last error:", poll(sending, network.Hosts[1], func() error {
			n, err := a.dial()
			if err != nil {
				return err
			}
			from := n.(ndpNeighbours)
			forged := &ndp.NeighborAdvertisement{TargetAddress: from.ip, Options: from.options(ndp.Target, marked(4, 0))}
			err = from.WriteTo(forged, &ipv6.ControlMessage{HopLimit: ndp.HopLimit - 1, IfIndex: from.index}, netip.IPv6LinkLocalAllNodes())
			return errors.Join(err, n.Close(), elsewhere.Announce(3, 0), a.Announce(2, 0))
		}))
	})
	for at, want := range map[*Address][]uint8{a: {2, 2, 2}, elsewhere: {3, 3, 3}} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var ranks []uint8
		err := poll(ctx, network.Hosts[0], func() error {
			return at.Listen(ctx, func(c Claim) {
				if ranks = append(ranks, c.Rank); len(ranks) == len(want) {
					cancel()
				}
			})
		})
		cancel()
		if !slices.Equal(ranks[:min(len(ranks), len(want))], want) {
			t.Errorf("%s has heard the ranks %v, want %v; error: %v", at.device, ranks, want, err)
		}
	}
}

// poll calls f on the host until ctx is done, and returns its last error. A new interface takes a moment to come up.
func poll(ctx context.Context, h *lan.Host, f func() error) error {
	for {
		err := h.Do(f)
		select {
		case <-ctx.Done():
			return err
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, holds := range []bool{false, true} {
		v4, v6 := packets(f, holds, otherMAC, marked(4, 2))
		f.Add(v4)
		f.Add(v6)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, h := range []heard{overARP.parse(b), parseNDP(b)} {
			if h.Hardware == ownMAC.String() || !h.member && (h.Rank != 0 || h.Reach != 0) {
				t.Errorf("%+v", h)
			}
		}
	})
}
