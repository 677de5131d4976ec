package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/consensus"
	"github.com/rondel-project/rondel/api"
)

func breaksQuorum(why string) error {
	return &api.Error{StatusCode: http.StatusConflict, Code: api.CodeQuorum, Message: why}
}

// MayLeave refuses a leave after which the cluster could not decide anything.
func (c *Control) MayLeave(ctx context.Context) error {
	if c.Raft.Suspended() != nil && !c.Alone() {
		return nil // the others decide without this member already
	}
	list, _, _, err := c.Raft.Servers(ctx)
	if err != nil {
		return fmt.Errorf("the voters are not known: %w", err)
	}
	others, here := 0, 0
	table := c.Sessions.View().Table
	for _, s := range list {
		if !s.Voter || s.ID == c.Self {
			continue
		}
		others++
		// The table knows of a killed process before gossip does.
		e := table.ByID(s.ID)
		if m, ok := c.Roster.Member(s.ID); ok && m.IsPresent() && e != nil && e.State != ring.Down {
			here++
		}
	}
	switch {
	case !votes(list, c.Self):
		return nil
	case others == 0 && c.Alone():
		return breaksQuorum("this is the last member, and all sessions would go with it; stop it instead, or use -force")
	case others > 0 && here < others/2+1:
		return breaksQuorum(fmt.Sprintf("of the %d voters that stay only %d are alive, too few to decide anything; bring the others back, or use -force", others, here))
	}
	return nil
}

// OthersStay reports whether another member that holds sessions is alive and does not leave.
func (c *Control) OthersStay() bool {
	return slices.ContainsFunc(c.Roster.Others(), func(m gossip.Member) bool { return !m.Witness && m.Status == member.Alive })
}

// AwaitRemoval waits until Raft does not count on this server's vote any more. The entry that then removes the
// server may never reach it. It reports false if the server still votes after a while.
func (c *Control) AwaitRemoval(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	for {
		list, _, _, err := c.Raft.Servers(ctx)
		if errors.Is(err, consensus.ErrNotRunning) || err == nil && !votes(list, c.Self) { // Raft stops at its removal
			return true
		}
		// A server that lost its vote while it was down learns that only from what the leader publishes.
		if voters := c.Voters(); len(voters) > 0 && !slices.Contains(voters, c.Self) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-t.C:
		}
	}
}
