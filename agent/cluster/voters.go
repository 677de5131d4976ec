package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/consensus"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

// raftServers is the Raft configuration as the leader's work changes it.
type raftServers struct {
	*consensus.Node
	prober *prober
}

// caughtUp is how many entries a follower may lack.
const caughtUp = 100

const (
	indexTimeout = time.Second     // for a follower to say how much of the log it has
	voteTimeout  = 5 * time.Second // for the leader to move the vote of a member that stops
	votePoll     = 20 * time.Millisecond
	// electionWait is how long a member that stops waits for a leader.
	electionWait = time.Second
)

// awaitVoteMoved waits until the leader has given the vote of this stopping member to another, if
// there is one to take it.
func (c *Control) awaitVoteMoved(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, voteTimeout)
	defer cancel()
	for led := time.Now(); time.Since(led) < electionWait; {
		v := c.Sessions.View()
		list, _, stale, err := c.Raft.Servers(ctx)
		if err != nil || !votes(list, c.Self) || !canMoveVote(v.Table, list, c.Roster) {
			return
		}
		if !stale || isMoving(list) { // the election may need this vote
			led = time.Now()
		}
		if m := v.Table.ByID(c.Self); m != nil && m.State != ring.Stopping { // one without slots has not asked yet
			c.ToLeader(&ring.Stop{From: v.Self})
		}
		select {
		case <-ctx.Done():
			c.log.Warn("stopping before another member has taken this one's vote")
			return
		case <-time.After(votePoll):
		}
	}
}

// isMoving reports whether the number of voters is even, as it is while a vote moves.
func isMoving(list []consensus.Server) bool {
	voters := 0
	for _, s := range list {
		if s.Voter {
			voters++
		}
	}
	return voters%2 == 0
}

// canMoveVote reports whether a member that stays could take a vote, or has just got one.
func canMoveVote(t *ring.Table, list []consensus.Server, r *Roster) bool {
	return slices.ContainsFunc(t.Members, func(m ring.Member) bool {
		known, _ := r.Member(m.ID)
		stays := m.ID != r.self && known.Status == member.Alive && (m.State == ring.Up || m.State == ring.Joining)
		return stays && (isMoving(list) || !votes(list, m.ID))
	})
}

// Servers implements leader.Servers.
func (r raftServers) Servers(ctx context.Context) ([]leader.Server, error) {
	list, _, _, err := r.Node.Servers(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]leader.Server, 0, len(list))
	for _, s := range list {
		out = append(out, leader.Server(s))
	}
	return out, nil
}

// TransferLeadership implements leader.Servers.
func (r raftServers) TransferLeadership(ctx context.Context) error {
	return r.Node.TransferLeadership(ctx, "")
}

// CaughtUp implements leader.Servers.
func (r raftServers) CaughtUp(ctx context.Context, id member.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, indexTimeout)
	defer cancel()
	has, err := r.prober.index(ctx, id)
	return err == nil && has > 0 && has+caughtUp >= r.Node.LastIndex()
}

// votes reports whether a server votes.
func votes(list []consensus.Server, id member.ID) bool {
	for _, s := range list {
		if s.ID == id {
			return s.Voter
		}
	}
	return false
}

// listed reports whether a server is part of the Raft configuration.
func listed(list []consensus.Server, id member.ID) bool {
	return slices.ContainsFunc(list, func(s consensus.Server) bool { return s.ID == id })
}

// otherVoter reports whether another voter is here to lead.
func otherVoter(list []consensus.Server, self member.ID, r *Roster) bool {
	return slices.ContainsFunc(list, func(s consensus.Server) bool {
		m, ok := r.Member(s.ID)
		return s.Voter && s.ID != self && ok && m.IsPresent()
	})
}
