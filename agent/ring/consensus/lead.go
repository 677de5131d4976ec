package consensus

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// Term is one period of leadership.
type Term struct {
	Number  uint64
	Elected time.Time // when this server noticed it
}

const (
	transferWait = 5 * time.Second
	leadAgain    = time.Second
	fewerBeats   = 5 // a leader sends heartbeats so many times less often
)

// Lead runs work for every term in which this server leads, until ctx is done.
// Each run has a context that ends with its term, and the next waits until the last has
// returned. Every notice from Raft that this server leads is a new term: leadership may
// have been lost and won again in between. After an error of work another server gets the
// leadership; if there is none, work starts again.
func (n *Node) Lead(ctx context.Context, work func(context.Context, Term) error) error {
	l := &lead{node: n, work: work}
	defer l.stop()
	var notices <-chan bool
	var replaced <-chan struct{} = n.ready
	silence := time.NewTimer(n.cfg.Timings.Heartbeat)
	defer silence.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-replaced: // Raft has begun, has ended, or begins again: see Recover
			l.stop()
			l.raft, replaced = n.raft.Watch()
			if notices = nil; l.raft != nil {
				notices = l.raft.LeaderCh()
				n.electIfSingle(l.raft)
			} else if n.leadsSuspended() {
				l.start(ctx)
			}
		case <-silence.C:
			silence.Reset(n.limitSilence(l.raft))
		case leads := <-notices:
			n.setHeartbeats(l.raft, leads)
			l.stop()
			if leads {
				l.start(ctx)
			} else if l.raft.CurrentTerm() == l.term { // it has lost its majority, and nobody has replaced it
				n.mute(standBackFor)
			}
		case err := <-l.done:
			l.stop()
			if err == nil || ctx.Err() != nil || l.raft == nil || l.raft.State() != raft.Leader {
				continue
			}
			if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
				l.again = time.After(leadAgain) // in case the transfer fails
				continue
			}
			n.log.Error("leader work failed", "error", err)
			l.giveUp(ctx)
		case <-l.again:
			l.again = nil
			if l.raft.State() == raft.Leader {
				l.start(ctx)
			}
		}
	}
}

// setHeartbeats has a leader send fewer heartbeats on its own: each Verify, of which there
// are several a second, sends one to all followers. Raft sends its own at intervals of a
// tenth to a fifth of the time after which this server itself would start an election.
func (n *Node) setHeartbeats(r *raft.Raft, leads bool) {
	c := r.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = n.cfg.Timings.Heartbeat, n.cfg.Timings.Election
	if leads {
		c.HeartbeatTimeout *= fewerBeats
		c.ElectionTimeout = max(c.ElectionTimeout, c.HeartbeatTimeout)
	}
	if err := r.ReloadConfig(c); err != nil {
		n.log.Warn("could not change the time between heartbeats", "error", err)
	}
}

// electIfSingle spares the only server of a cluster the wait for another leader's heartbeat.
func (n *Node) electIfSingle(r *raft.Raft) {
	if len(r.GetConfiguration().Configuration().Servers) == 1 {
		n.checkHeartbeat(r)
	}
}

// limitSilence has a follower give up a leader that has been silent for about two heartbeat timeouts, and
// returns when to call it again. Raft checks at random times, so it takes between one and three.
func (n *Node) limitSilence(r *raft.Raft) time.Duration {
	beat := n.cfg.Timings.Heartbeat
	limit := 2*beat + rand.N(beat/2) // followers that begin at once split the vote
	if r == nil || r.State() != raft.Follower || n.Leader() == "" {
		return 2 * beat
	}
	if silent := time.Since(r.LastContact()); silent < 2*beat {
		return limit - silent
	}
	n.checkHeartbeat(r)
	return limit
}

// checkHeartbeat has a follower check at once whether a heartbeat is overdue, as it does when its timeout is
// lowered.
func (n *Node) checkHeartbeat(r *raft.Raft) {
	n.setHeartbeats(r, true)
	n.setHeartbeats(r, false)
}

type lead struct {
	node   *Node
	raft   *raft.Raft
	term   uint64 // the last in which work has started
	work   func(context.Context, Term) error
	cancel context.CancelFunc
	done   chan error
	over   chan struct{}
	again  <-chan time.Time
}

func (l *lead) start(ctx context.Context) {
	if l.raft != nil {
		l.term = l.raft.CurrentTerm()
	}
	term := Term{Number: l.term, Elected: time.Now()}
	ctx, l.cancel = context.WithCancel(ctx)
	l.done, l.over = make(chan error, 1), make(chan struct{})
	go func(done chan<- error, over chan<- struct{}) {
		defer close(over)
		done <- l.work(ctx, term)
	}(l.done, l.over)
}

// stop ends the work of the present term, if there is one, and waits for it.
func (l *lead) stop() {
	l.again = nil
	if l.cancel == nil {
		return
	}
	l.cancel()
	<-l.over
	l.cancel, l.done, l.over = nil, nil, nil
}

func (l *lead) giveUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, transferWait)
	defer cancel()
	if err := l.node.TransferLeadership(ctx, ""); err != nil {
		l.node.log.Warn("could not hand over leadership", "error", err)
		l.again = time.After(leadAgain)
	}
}
