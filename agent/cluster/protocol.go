package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// offeredProtocols returns what this agent speaks. With an outdated data directory that is only its newest
// protocol. So it meets no agent that lacks that one, and a leader of this version raises the protocol at once.
func offeredProtocols(dir *datadir.Dir) member.Protocols {
	if dir.IsOutdated() {
		return member.Protocols{Min: member.NewestProtocol, Max: member.NewestProtocol}
	}
	return member.Protocols{Min: member.OldestProtocol, Max: member.NewestProtocol}
}

// protocols returns what this agent speaks under a table. Agents that cannot read the table are rejected.
func (c *Cluster) protocols(t *ring.Table) member.Protocols {
	return member.Protocols{Min: max(c.offered.Min, t.Protocol()), Max: c.offered.Max}
}

// checkFullStop fails the start with an outdated data directory while an agent still runs that is too old for this one.
// This one could not join it, and the operator can still put that release back.
func (c *Cluster) checkFullStop(ctx context.Context) error {
	if !c.dir.IsOutdated() {
		return nil
	}
	join := c.config.Get().Join
	if err := c.Gossip.CheckVersions(ctx, slices.Concat(join.Once, join.Retry)); err != nil {
		return fmt.Errorf("nothing was changed, so the earlier release can be started again: %w", err)
	}
	return nil
}
