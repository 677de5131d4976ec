package cluster

import (
	"context"
	"fmt"
	"time"
)

// admissionPoll is shorter than the second after which a restarted agent may serve alone.
const admissionPoll = 200 * time.Millisecond

// Unadmitted says why the cluster is in reach and does not admit this agent: another run of its member is alive there.
// It returns "" otherwise.
func (c *Cluster) Unadmitted() string {
	if v := c.Sessions.View(); !c.Gossip.IsCopy() && (v.Table.Names(v.Self) || len(c.Roster.Others()) > 0) {
		return ""
	}
	switch at, lasting := c.Gossip.OtherRun(); {
	case !at.IsValid():
		return ""
	case !lasting:
		return fmt.Sprintf("the agent at %s still lists another run of this member as alive; if that lasts, this agent's data directory is a copy", at)
	default:
		return fmt.Sprintf("this agent's data directory is a copy: the agent at %s knows a running member with the same id. "+
			"Stop this agent, move %s away, give the machine a node_name of its own, and start it again. "+
			"If this machine is the original, stop the other one and restart this agent", at, c.config.Get().Node.DataDir)
	}
}

// awaitAdmission keeps a copy of a member from serving alone: it would have none of the sessions that changed since. It
// returns when a table names this run.
func (c *Cluster) awaitAdmission(ctx context.Context) error {
	for withheld, logged := false, ""; ; {
		why := c.Unadmitted()
		if withheld != (why != "") {
			withheld = !withheld
			c.Sessions.Withhold(withheld)
		}
		if _, lasting := c.Gossip.OtherRun(); withheld && lasting && logged == "" {
			logged = why
			c.log.Error("this agent stays out of service", "reason", why)
		}
		if v := c.Sessions.View(); !withheld && v.Table.Names(v.Self) && !c.Sessions.ServesAlone() {
			c.log.Info("this agent is a member of the cluster", "leader", c.leaderName(), "members", len(v.Table.Members))
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(admissionPoll):
		}
	}
}
