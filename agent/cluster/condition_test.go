package cluster

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

// after probes a link, and returns what is published then.
func (l *links) after(members int, r linkResult) (c Condition) {
	l.probe(make([]gossip.Member, members), func(gossip.Member) linkResult { return r })
	l.describe(&c)
	return c
}

func TestLinks_udpIsBrokenAlthoughTheMemberFlaps(t *testing.T) {
	t.Parallel()
	var l links
	var c Condition
	for round := range 2 * udpFailures {
		c = l.after(round%2, linkResult{tcp: true, roundTrip: 101 * time.Millisecond})
	}
	if len(c.NoTCP) != 0 || len(c.NoUDP) != 1 || c.RoundTrips[c.NoUDP[0]] != 100*time.Millisecond {
		t.Errorf("%+v", c)
	}
	if c = l.after(1, linkResult{tcp: true, udp: true}); len(c.NoUDP)+len(c.RoundTrips) != 0 {
		t.Errorf("after a response: %+v", c)
	}
}

func TestLinks_aPausedMemberIsNotBlocked(t *testing.T) {
	t.Parallel()
	var l links
	for round, responds := range []bool{false, false, false, true, true, false} {
		if got := len(l.after(1, linkResult{udp: responds}).OnlyUDP) > 0; got != (round >= 4) {
			t.Errorf("round %d: blocked is %v", round, got)
		}
	}
}

func TestVerdicts_comeFromALeaderThatIsPresent(t *testing.T) {
	t.Parallel()
	list := memberList{conditions: map[member.ID]Condition{}}
	for id, status := range map[member.ID]member.Status{"a": member.Alive, "b": member.Alive, "c": member.Failed} {
		var m gossip.Member
		m.ID, m.Status = id, status
		list.all, list.conditions[id] = append(list.all, m), Condition{Voters: []member.ID{id}, Sick: []leader.Sick{{Why: string(id)}}}
	}
	for lead, want := range map[member.ID]string{"a": "a", "b": "b", "c": "ab", "": "ab"} {
		if sick, _ := list.verdictsOf(lead); len(sick) != 1 || !strings.Contains(want, sick[0].Why) {
			t.Errorf("with the leader %q: %v", lead, sick)
		}
	}
}

func TestAnnounce_fitsACondition(t *testing.T) {
	t.Parallel()
	var c Control
	id := member.IDFromBytes([16]byte{})
	c.announce(slices.Repeat([]leader.Sick{{ID: id, Boot: member.Boot(bytes.Repeat([]byte{255}, 16)), Why: strings.Repeat("x", 1000), IsOut: true, Hold: time.Hour}}, 50))
	record, err := json.Marshal(Condition{Sick: c.announced.Get(), Voters: slices.Repeat([]member.ID{id}, 6), Older: make([]byte, 128)})
	if _, problem := decodeCondition(record); err != nil || problem != nil {
		t.Error(err, problem)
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
