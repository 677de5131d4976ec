package consensus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/internal/logtest"
)

// An operation that is cancelled because leadership is being transferred has not failed. If
// the transfer fails, it is repeated.
func TestLead_handingOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		f := newFleet(t)
		defer f.stopAll()
		s := f.start(0, "a0", "", func(cfg *Config) { cfg.Log = hclog.New(&hclog.LoggerOptions{Output: &log}) })
		f.bootstrap(1)
		f.leader()
		ctx, cancel := context.WithCancel(t.Context())
		runs := 0
		var lead sync.WaitGroup
		lead.Go(func() {
			err := s.Lead(ctx, func(ctx context.Context, _ Term) error {
				if runs++; runs == 1 {
					return fmt.Errorf("propose: %w", raft.ErrLeadershipTransferInProgress)
				}
				<-ctx.Done()
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
		time.Sleep(5 * time.Second)
		cancel()
		lead.Wait()
		if text := log.String(); runs != 2 || strings.Contains(text, "leader work failed") || strings.Contains(text, "could not hand over") {
			t.Errorf("after %d runs of the work:\n%s", runs, text)
		}
	})
}

// A leader without a quorum cannot confirm itself, although a server without a vote still responds.
func TestVerify_countsVotersOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		defer f.stopAll()
		for i := range 4 {
			f.start(i, string(rune('a'+i)), "")
		}
		f.bootstrap(3)
		spare := f.nodes[3]
		f.byLeader("add a server without a vote", func(l *server) error { return l.AddNonvoter(t.Context(), spare.id, spare.addr) })
		time.Sleep(time.Second)
		leader := f.leader()
		for i := range 3 {
			if f.nodes[i] != leader {
				f.kill(i)
			}
		}
		time.Sleep(time.Millisecond) // time stands still in a bubble, and earlier responses do not count
		if err := leader.Verify(t.Context()); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a leader whose only follower has no vote: %v", err)
		}
	})
}
