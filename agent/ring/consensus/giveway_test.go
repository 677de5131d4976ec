package consensus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// hangingLog writes an entry of the table only once released is closed.
type hangingLog struct {
	raft.LogStore
	released chan struct{}
}

func (l hangingLog) StoreLogs(logs []*raft.Log) error {
	if logs[0].Type == raft.LogCommand {
		<-l.released
	}
	return l.LogStore.StoreLogs(logs)
}

func threeServers(t *testing.T, othersCanWrite bool) (f *fleet, leader *server) {
	f = newFleet(t)
	for i := range 3 {
		f.start(i, fmt.Sprint("s", i), "", func(c *Config) { c.CanWrite = func(member.ID) bool { return othersCanWrite } })
	}
	f.bootstrap(3)
	leader = f.leader()
	must(t, leader.Barrier(t.Context()))
	synctest.Wait()
	return f, leader
}

func TestLeader_whoseDiskHangsGivesWayIfOthersCanWrite(t *testing.T) {
	t.Parallel()
	for _, othersCanWrite := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f, old := threeServers(t, othersCanWrite)
			defer f.stopAll()
			g, released := old.stores.Load().guard, make(chan struct{})
			old.stores.Load().guard.LogStore = hangingLog{g.LogStore, released}
			go func() { _, _ = old.Propose(t.Context(), &ring.Change{NextNum: 7}) }() // the tables show its outcome
			<-time.After(5 * time.Second)
			if hasGivenWay := old.Suspended() != nil; hasGivenWay != othersCanWrite || old.Leading() == hasGivenWay {
				t.Errorf("others can write: %v; it leads: %v; suspended: %v", othersCanWrite, old.Leading(), old.Suspended())
			}
			want := member.Number(7)
			if othersCanWrite {
				want = f.change(9).NextNum
			}
			close(released) // the abandoned write lands late
			<-time.After(time.Minute)
			if old.Suspended() != nil || old.Table().NextNum != want {
				t.Errorf("suspended: %v; its table has %d instead of %d", old.Suspended(), old.Table().NextNum, want)
			}
		})
	}
}

// A leader that mutes itself is replaced, as it must be when a hand-over fails.
func TestMute_endsLeadership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, old := threeServers(t, true)
		defer f.stopAll()
		old.mute(muteFor)
		<-time.After(muteFor)
		if next := f.leader(); next == old {
			t.Error("it still leads")
		}
	})
}
