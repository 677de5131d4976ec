package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// offeredProtocols returns what this agent speaks. With an outdated data directory that is only its newest
// protocol. So it meets no agent of an earlier release, and any leader that it finds raises the protocol.
func offeredProtocols(o Options) member.Protocols {
	p := member.Protocols{Min: member.OldestProtocol, Max: cmp.Or(o.Protocol, member.NewestProtocol)}
	if o.Dir.IsOutdated() {
		p.Min = p.Max
	}
	return p
}

// protocols returns what this agent speaks under a table. Agents that cannot read the table are rejected.
func (c *Cluster) protocols(t *ring.Table) member.Protocols {
	return member.Protocols{Min: max(c.offered.Min, t.Protocol()), Max: c.offered.Max}
}

// checkFullStop fails the start with an outdated data directory while an agent of an earlier release still runs.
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
