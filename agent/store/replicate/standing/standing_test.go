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
