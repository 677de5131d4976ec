package standing

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// The others may have restarted and gone on since this member's table, and be frozen just now.
func TestTick_waitsForAProcessThatHasReplacedAnother(t *testing.T) {
	t.Parallel()
	table := &ring.Table{Members: []ring.Member{{Num: 1, Boot: member.Boot{1}}, {Num: 2, Boot: member.Boot{2}}}}
	self, newer := ring.Incarnation{Num: 1, Boot: member.Boot{3}}, ring.Incarnation{Num: 2, Boot: member.Boot{4}}
	for _, tc := range []struct {
		replaced, answers bool
		want              time.Duration
	}{{false, false, searchAfter}, {true, false, Patience}, {true, true, searchAfter}} {
		s, now := Start(0), time.Duration(0)
		s.OnEnded(table.Members[1].Incarnation(), tc.replaced)
		for ; now < time.Minute && !s.Tick(int64(now), table, self); now += 100 * time.Millisecond {
			if tc.answers {
				s.OnGossip([]ring.Incarnation{newer}, nil)
				s.OnAnswer(newer, int64(now), false)
			}
		}
		if now != tc.want+100*time.Millisecond {
			t.Errorf("%+v: it serves alone after %v", tc, now)
		}
	}
}

func TestTick_aLargeClusterWaitsForItsVotersAndPingsNobodyElse(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		members      int
		protocol     member.Protocol
		votersAnswer bool
		want         time.Duration
	}{
		{9, 7, false, 4 * time.Second}, {9, 7, true, 6 * time.Second},
		{100, 7, false, 14 * time.Second}, {100, 7, true, 246 * time.Second},
		{100, 6, false, 4 * time.Second}, {100, 6, true, 6 * time.Second},
	} {
		draft := ring.NewDraft(&ring.Table{})
		draft.RaiseProtocol(tc.protocol)
		table := draft.Table()
		for num := range member.Number(tc.members) {
			table.Members = append(table.Members, ring.Member{Num: num + 1, Boot: member.Boot{byte(num + 1)}, State: ring.Up})
		}
		s, now, self := Start(0), time.Duration(0), table.Members[8].Incarnation()
		s.OnGossip(nil, []member.Number{1, 2, 3})
		for ; now < time.Hour && !s.Tick(int64(now), table, self); now += 100 * time.Millisecond {
			for i := 0; i < 2 && tc.votersAnswer; i++ {
				s.OnAnswer(table.Members[i].Incarnation(), int64(now), false)
			}
			if seeks := s.Seeks(4, int64(now), table, self); seeks != (now > tc.want-LostAfter) {
				t.Fatalf("%+v: after %v it seeks a member that is no voter: %v", tc, now, seeks)
			}
		}
		if now != tc.want+100*time.Millisecond {
			t.Errorf("%+v: it serves alone after %v", tc, now)
		}
	}
}
