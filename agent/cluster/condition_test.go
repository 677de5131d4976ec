package cluster

import (
	"testing"

	"github.com/rondel-project/rondel/agent/gossip"
	"github.com/rondel-project/rondel/agent/internal/option"
)

func TestLinks_udpIsBrokenAlthoughTheMemberFlaps(t *testing.T) {
	t.Parallel()
	var l links
	one := make([]gossip.Member, 1)
	for round := range 2 * udpFailures {
		l.probe(one[:round%2], func(gossip.Member) (tcp, udp bool) { return true, false })
	}
	if tcp, udp := l.broken(); len(tcp) != 0 || len(udp) != 1 {
		t.Errorf("broken: TCP %v, UDP %v", tcp, udp)
	}
	l.probe(one, func(gossip.Member) (tcp, udp bool) { return true, true })
	if _, udp := l.broken(); len(udp) != 0 {
		t.Errorf("broken after a response: %v", udp)
	}
}

func FuzzDecodeCondition(f *testing.F) {
	f.Add([]byte(`{"Zone":"a","NoTCP":["00000001"],"OfALaterVersion":1}`))
	f.Add([]byte(`{"Zone":"a","Disk":1}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := decodeCondition(b); len(c.Zone) > option.MaxName || err != nil && c.Zone != "" {
			t.Errorf("%+v, %v", c, err)
		}
	})
}
