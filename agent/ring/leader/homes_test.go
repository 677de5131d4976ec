package leader

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

// arrive lets members join one after the other, with slots that are all in use.
func (s *stage) arrive(n int, every time.Duration) {
	for range n {
		p := s.join(len(s.peers) + 1)
		p.sessions, p.busy = 5, true
		s.look()
		s.run(every)
	}
}

func newBusyStage(t *testing.T, n int) *stage {
	s := newStage(t, n)
	for _, p := range s.peers {
		p.sessions, p.busy = 5, true
	}
	return s
}

func TestHomes_waitUntilArrivalsPause(t *testing.T) {
	t.Parallel()
	s := newBusyStage(t, 3)
	s.arrive(27, 200*ms)
	if s.homesOf(4) != 0 || s.table.Moving() == 0 {
		t.Fatalf("the first of many has %d homes already, and %d slots are said to move", s.homesOf(4), s.table.Moving())
	}
	entries := s.entries
	s.until(30*time.Second, "all have their shares", func() bool { return s.table.Moving() == 0 })
	for i := range s.peers {
		if n := s.homesOf(i + 1); n != ring.Slots/30 && n != ring.Slots/30+1 {
			t.Errorf("member %d has %d homes", i+1, n)
		}
	}
	if s.entries > entries+30 {
		t.Errorf("that took %d tables", s.entries-entries)
	}
}

func TestHomes_doNotWaitForEndlessArrivals(t *testing.T) {
	t.Parallel()
	s := newBusyStage(t, 3)
	if s.arrive(17, 2*time.Second); s.homesOf(4) == 0 {
		t.Error("the first member has no homes after 34 s")
	}
}

func TestPlan_onlyRoutineTablesWait(t *testing.T) {
	t.Parallel()
	s := newBusyStage(t, 30)
	entries := s.entries
	s.arrive(5, 0)
	if s.entries > entries+1 {
		t.Errorf("five arrivals at one moment have made %d tables", s.entries-entries)
	}
	s.step(CommandReceived{Command: Drain{Num: s.holder(2).Num, On: true}})
	if s.homesOf(2) != 0 {
		t.Errorf("a drain has waited: the member has %d homes", s.homesOf(2))
	}
	s.kill(7)
	s.step(Refused{Who: s.holder(7), Ended: true})
	if s.state(7) != ring.Down {
		t.Error("a failure has waited")
	}
}

func TestHomes_becomeEvenWhenADrainEndsAnOperatorsPlacement(t *testing.T) {
	t.Parallel()
	s := newBusyStage(t, 3)
	s.step(CommandReceived{Command: Move{Slots: 50, From: s.holder(1).Num, To: s.holder(2).Num}})
	if s.run(time.Minute); s.table.Moving() != 0 || s.homesOf(2) < 391 {
		t.Fatalf("after the move, %d slots have to move, and the member has %d homes", s.table.Moving(), s.homesOf(2))
	}
	s.step(CommandReceived{Command: Drain{Num: s.holder(3).Num, On: false}})
	s.until(time.Minute, "no slot has to move", func() bool { return s.table.Moving() == 0 })
}
