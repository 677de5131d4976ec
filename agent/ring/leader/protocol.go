package leader

import (
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// raiseProtocol moves the cluster to the newest protocol that all members speak. A member that
// is away or stopping prevents it, since it may return with an older binary.
func (c *Core) raiseProtocol(d *ring.Draft) {
	members := d.Table().Members
	for i := range members {
		if m := &members[i]; m.State != ring.Up || c.gossip.isDead(m) {
			return
		}
	}
	d.RaiseProtocol(c.gossip.commonProtocol())
}

// commonProtocol returns the newest protocol that all present members speak, or zero if no
// member is present.
func (v gossipView) commonProtocol() (p member.Protocol) {
	for _, m := range v {
		present := m.Status == member.Alive || m.Status == member.Leaving
		if present && (p == 0 || m.Protocols.Newest() < p) {
			p = m.Protocols.Newest()
		}
	}
	return p
}
