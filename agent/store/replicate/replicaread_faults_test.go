package replicate

import (
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// RENAME, exports and scripts that extend a lock write back the time left that they have read.
func TestRecall_makesUpForAMissingReport(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*leased){
		"the replica is silent": func(l *leased) { l.dead[2] = true },
		"its last report is lost": func(l *leased) {
			l.lose = func(e envelope) bool {
				_, ok := e.msg.(*message.ReadReport)
				return ok
			}
			l.run(300 * time.Millisecond)
			l.lose = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLeases(t, func(t *testing.T, l *leased) {
				l.renewLocally()
				renewed := l.now.Mono
				fault(l)
				left := l.wantOK(l.do(1, &session.Request{Kind: session.Get, ID: l.id, Timed: true})).Left
				if least := 20*time.Second - l.now.Since(renewed); left < least || left > 20*time.Second {
					t.Errorf("%v are left, want %v to 20s", left, least)
				}
			})
		})
	}
}

// The leader's probe of a frozen replica must not begin only when the recall has given up on it.
func TestRecall_reportsASilentReplicaWhileItWaits(t *testing.T) {
	t.Parallel()
	l := newLeased(newTrio(t, false))
	l.renewLocally()
	l.dead[2], l.silent = true, nil
	ttl := l.start(1, &session.Request{Kind: session.Get, ID: l.id, Timed: true})
	l.run(150 * time.Millisecond)
	if l.done[ttl] != nil || !slices.Equal(l.silent, l.holders(2)) {
		t.Errorf("the answer is %+v and the leader was told of %v, want no answer yet and member 2", l.done[ttl], l.silent)
	}
}

// The write began on a side without member 3, and is still pending when that gets its next read lease.
func TestReplicaRead_missesNoWriteThatOutlastsAPartition(t *testing.T) {
	t.Parallel()
	for pending := 100 * time.Millisecond; pending < 1500*time.Millisecond; pending += 100 * time.Millisecond {
		l := newLeased(newTrio(t, false))
		l.detach(1, 1, 2)
		l.lose = loseWritesTo(2)
		write := l.start(1, l.command("SET k new EX 20"))
		l.run(0)
		l.heal()
		l.lose = loseWritesTo(2)
		l.read(3, pending)
		l.lose = func(e envelope) bool {
			_, repairs := e.msg.(*message.Records)
			return repairs
		}
		for range 40 {
			l.start(3, l.command("TTL k")) // the reply brings news of committed writes
			if l.read(3, 25*time.Millisecond); l.done[write] != nil && l.done[write].Status == session.OK && l.shows(3) == "old" {
				t.Fatalf("the replica shows the old value after a write that was pending for %s", pending)
			}
		}
		l.wantOK(l.done[write])
	}
}

func TestReplicaRenewal_outlastsALostReport(t *testing.T) {
	withLeases(t, func(t *testing.T, l *leased) {
		l.renewLocally()
		renewed := l.now.Mono
		l.lose = func(e envelope) bool {
			_, ok := e.msg.(*message.ReadReport)
			return ok
		}
		l.run(20*time.Second - 100*time.Millisecond - l.now.Since(renewed))
		if r := l.do(1, l.get()); r.Status != session.OK {
			t.Errorf("status %d before the deadline", r.Status)
		}
	})
}
