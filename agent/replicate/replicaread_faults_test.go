package replicate

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/session"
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
