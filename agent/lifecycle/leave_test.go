package lifecycle

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// pair is a member of a cluster of two.
type pair struct {
	otherGoes bool // as soon as this member begins to leave
	leaving   atomic.Bool
	removed   bool
	needed    bool // Raft keeps its vote
}

func (p *pair) Alone() bool         { return p.otherGoes && p.leaving.Load() }
func (p *pair) OthersStay() bool    { return !p.Alone() }
func (p *pair) SetLeaving(yes bool) { p.leaving.Store(yes) }

func (p *pair) AskToLeave(ctx context.Context, _ time.Duration) error {
	if p.Alone() {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (p *pair) AskToBeRemoved(ctx context.Context) error { return ctx.Err() }

func (p *pair) AwaitRemoval(ctx context.Context) bool {
	p.removed = ctx.Err() == nil && !p.needed
	return p.removed
}

func (*pair) MayLeave(context.Context) error { return nil }
func (*pair) Stay(context.Context) error     { return nil }
func (*pair) StepDown(context.Context)       {}
func (*pair) AnnounceLeave(context.Context)  {}
func (*pair) Withdraw()                      {}
func (*pair) Restore()                       {}
func (*pair) Refuse()                        {}
func (*pair) IsIdle() bool                   { return true }

func TestTryLeave_slowRequestDoesNotCutTheRemovalShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pair{}
		l := New(Parts{p, p, p}, hclog.NewNullLogger())
		defer time.AfterFunc(2*terminateTimeout, func() { l.Reach(Closed) }).Stop()
		if l.TryLeave(t.Context()); !l.HasLeft() || !p.removed {
			t.Errorf("left: %v, removed from Raft: %v", l.HasLeft(), p.removed)
		}
	})
}

// A member that has left saves no sessions.
func TestTryLeave_staysIfItBecomesTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pair{otherGoes: true}
		l := New(Parts{p, p, p}, hclog.NewNullLogger())
		if l.TryLeave(t.Context()); l.HasLeft() || l.State() != Running {
			t.Errorf("left: %v, state %d", l.HasLeft(), l.State())
		}
	})
}

// A member that has left forgets its id.
func TestLeave_onlyStopsWhileRaftCountsTheVote(t *testing.T) {
	for _, force := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := &pair{needed: true}
			l := New(Parts{p, p, p}, hclog.NewNullLogger())
			defer time.AfterFunc(time.Second, func() { l.Reach(Closed) }).Stop()
			if err := l.Leave(t.Context(), force); (err == nil) != force || l.HasLeft() != force || l.State() != Stopping {
				t.Errorf("force: %v, error: %v, left: %v, state %d", force, err, l.HasLeft(), l.State())
			}
		})
	}
}
