package cluster

import (
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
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

func TestLinks_aPausedMemberIsNotBlocked(t *testing.T) {
	t.Parallel()
	var l links
	for round, responds := range []bool{false, false, false, true, true, false} {
		l.probe(make([]gossip.Member, 1), func(gossip.Member) (tcp, udp bool) { return false, responds })
		if got := len(l.onlyUDP()) > 0; got != (round >= 4) {
			t.Errorf("round %d: blocked is %v", round, got)
		}
	}
}

func TestBlocked(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reports []string // of the members a, b, …
		want    member.ID
	}{
		"incoming":        {[]string{"", "a", "a"}, "a"},
		"both directions": {[]string{"bc", "a", "a"}, "a"},
		"one link":        {[]string{"b", "a", ""}, ""},
		"all links":       {[]string{"bc", "ac", "ab"}, ""},
		"two members":     {[]string{"", "a"}, ""},
		"one can relay":   {[]string{"", "a", "a", ""}, ""},
		"all watchers":    {[]string{"", "", "a", "a", "a", "a"}, "a"},
	} {
		list := memberList{conditions: map[member.ID]Condition{}}
		for i, about := range c.reports {
			var m gossip.Member
			m.ID, m.Boot, m.Status = member.ID(rune('a'+i)), member.Boot{byte('a' + i)}, member.Alive
			var said Condition
			for _, who := range []byte(about) {
				said.OnlyUDP = append(said.OnlyUDP, member.Boot{who}.String())
			}
			list.all, list.conditions[m.ID] = append(list.all, m), said
		}
		var got member.ID
		for _, id := range list.blocked() {
			got += id
		}
		if got != c.want {
			t.Errorf("%s: %q is blocked, want %q", name, got, c.want)
		}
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
