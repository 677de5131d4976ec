package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
)

const (
	leaveTimeout     = 60 * time.Second // without any progress
	forceTimeout     = 15 * time.Second // the same, when forced
	terminateTimeout = 45 * time.Second // for the hand-over of a leave before a stop
	pollInterval     = 100 * time.Millisecond

	// operationTimeout is more than any operation on a session takes.
	operationTimeout = 5 * time.Second
)

// Parts are the parts of an agent that take part in a Leave.
type Parts struct {
	Cluster   Cluster
	Instances Instances
	Sessions  Sessions
}

// Cluster is this agent's membership.
type Cluster interface {
	MayLeave(context.Context) error // refuses where the cluster could decide nothing without this member
	Alone() bool                    // no other member could take anything over
	OthersStay() bool               // a member that holds sessions is alive and does not leave
	SetLeaving(bool)
	StepDown(context.Context)
	AskToLeave(ctx context.Context, idle time.Duration) error
	Stay(context.Context) error // takes AskToLeave back
	AskToBeRemoved(context.Context) error
	AwaitRemoval(context.Context) bool // false: Raft still counts this member's vote
	AnnounceLeave(context.Context)
}

// Instances are the instances beside this agent.
type Instances interface {
	Withdraw() // has other members send them nothing more
	Restore()  // takes that back
}

// Sessions are the sessions of this agent.
type Sessions interface {
	Refuse() // refuses all new operations
	IsIdle() bool
}

// Leave hands everything over and takes this member out of the cluster for good. It
// refuses where the voters that stay could decide nothing any more, unless forced. A
// forced Leave also goes on when not everything could be handed over, and replaces one
// that may still give up. The agent stops after it.
func (l *Lifecycle) Leave(ctx context.Context, force bool) error {
	return l.leaveAfter(ctx, force, func() error {
		if l.parts.Cluster.Alone() {
			return nil
		}
		return l.handOver(ctx, l.forced, force)
	})
}

// leaveAfter leaves the cluster if handOver succeeds.
func (l *Lifecycle) leaveAfter(ctx context.Context, force bool, handOver func() error) error {
	if force {
		l.force()
		l.leave.Lock()
	} else {
		if err := l.parts.Cluster.MayLeave(ctx); err != nil {
			return err
		}
		if !l.leave.TryLock() {
			return fault.New(fault.ErrConflict, errors.New("this agent is leaving already; `rondel ring` shows how far it is, -force ends it with what is left"))
		}
	}
	defer l.leave.Unlock()
	if l.HasLeft() {
		return nil
	}
	l.Reach(Leaving)
	l.log.Info("leaving the cluster", "force", force)
	l.parts.Instances.Withdraw()
	l.parts.Cluster.SetLeaving(true)
	if err := handOver(); err != nil {
		return err
	}
	l.parts.Cluster.AnnounceLeave(ctx)
	l.left.Store(true)
	l.log.Info("left the cluster")
	l.Reach(Stopping)
	return nil
}

// TryLeave leaves the cluster before a stop, if the others can take over. Otherwise the member
// stays in it, as the last one does, or all if they stop at once.
func (l *Lifecycle) TryLeave(ctx context.Context) {
	if l.State() != Running || l.parts.Cluster.Alone() {
		return
	}
	patience, cancel := context.WithTimeout(l.forced, terminateTimeout)
	defer cancel()
	go func() {
		defer cancel()
		for patience.Err() == nil && l.parts.Cluster.OthersStay() {
			select {
			case <-patience.Done():
			case <-time.After(pollInterval):
			}
		}
	}()
	if err := l.leaveAfter(ctx, false, func() error { return l.handOver(ctx, patience, false) }); err != nil {
		l.log.Warn("stopping without leaving the cluster", "error", err)
	}
}

// handOver has the others take over all that is here, and remove this member from the
// table and from Raft. If the take-over fails, or patience ends before it, the member stays, unless
// forced. After it there is no way back, so patience does not limit the removal. A member that Raft
// does not release only stops, because under a new id it could never give the cluster its vote again.
func (l *Lifecycle) handOver(ctx, patience context.Context, force bool) error {
	c := l.parts.Cluster
	c.StepDown(ctx)
	running, cancel := l.untilStopping(ctx)
	defer cancel()
	asking, stopAsking := context.WithCancel(running)
	defer stopAsking()
	idle := forceTimeout
	if !force {
		idle = leaveTimeout
		defer context.AfterFunc(patience, stopAsking)()
	}
	err := c.AskToLeave(asking, idle)
	switch {
	case err == nil || force:
	case l.forced.Err() != nil:
		return fault.New(fault.ErrConflict, errors.New("this agent leaves by another request, with -force"))
	default:
		return fault.New(fault.ErrUnavailable, fmt.Errorf("not everything could be handed over, this member stays: %w; with -force it leaves all the same", l.stay(err)))
	}
	l.closeClients(ctx)
	if err == nil {
		err = c.AskToBeRemoved(running)
	}
	if err != nil {
		l.log.Warn("leaving although the table still contains this member", "error", err)
	}
	if !c.AwaitRemoval(ctx) && !force {
		l.Reach(Stopping) // its ports are closed already
		return fault.New(fault.ErrUnavailable, errors.New("the cluster still needs this member's vote, so it stops and keeps its data; start it again, and let it leave when `rondel health` passes"))
	}
	return nil
}

// closeClients ends client connections, requests under way first, and then has the API
// refuse operations on sessions: other members ignore a member that the table does not
// name, so those operations would wait for nothing.
func (l *Lifecycle) closeClients(ctx context.Context) {
	l.Reach(Closing)
	l.Await(ctx, Closed)
	l.parts.Sessions.Refuse()
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if l.parts.Sessions.IsIdle() || l.State() == Stopped {
			return
		}
	}
}

// stay takes a Leave back. It returns why the Leave failed, and what went wrong with
// taking it back.
func (l *Lifecycle) stay(why error) error {
	// The leader may still get a message that asks for the Leave.
	late, cancel := context.WithTimeout(context.Background(), 5*pollInterval)
	defer cancel()
	if l.Await(late, Stopping) {
		return why
	}
	err := l.parts.Cluster.Stay(context.Background())
	if err != nil {
		err = fmt.Errorf("the table still has this member as leaving: %w", err)
	}
	l.state.Update(func(now State) State {
		if now == Leaving {
			return Running
		}
		return now
	})
	l.parts.Instances.Restore()
	l.parts.Cluster.SetLeaving(false)
	return errors.Join(why, err)
}
