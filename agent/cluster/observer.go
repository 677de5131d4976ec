package cluster

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// lastWait is how long a member that stops waits for another one to return, when all are
// gone or stopping.
const lastWait = time.Second

// peerObserver is what a member has seen of the others since it began to stop.
type peerObserver struct {
	here     map[member.ID]bool   // they were alive
	stopping map[member.Boot]bool // these runs are ending, or have ended
}

func newPeerObserver() *peerObserver {
	return &peerObserver{here: map[member.ID]bool{}, stopping: map[member.Boot]bool{}}
}

// observe reports whether another member could take over what is here: one that is not
// stopping itself. A member that was alive once counts, since its connection may return;
// one that never was is unreached. A run that the table had as stopping does not return:
// the leader marks it down once it has ended, while gossip still lists it as alive.
func (p *peerObserver) observe(c *Control) (stays, unreached bool) {
	v := c.Sessions.View()
	for i := range v.Table.Members {
		m := &v.Table.Members[i]
		if m.Num == v.Self.Num || m.Witness {
			continue
		}
		if m.State == ring.Stopping {
			p.stopping[m.Boot] = true
		}
		known, ok := c.Roster.Member(m.ID)
		if ok && known.IsPresent() {
			p.here[m.ID] = true
		}
		switch {
		case ok && (known.Status == member.Left || p.stopping[known.Boot]):
		case p.here[m.ID]:
			stays = true
		default:
			unreached = true
		}
	}
	return stays, unreached
}

// logLast logs what happens to the sessions here when no other member takes them over.
func (c *Control) logLast(peers *peerObserver) {
	_, unreached := peers.observe(c)
	switch n := c.Sessions.Figures().Held; {
	case n == 0, c.Sessions.View().Table.Settings.HasBackend(): // the store keeps them
	case c.Sessions.OnDisk(), c.Sessions.SavesOnStop():
		c.log.Info("no other member stays to take over: the sessions here stay on disk", "sessions", n)
	case unreached:
		c.log.Info("no other member can be reached to take over: sessions that only this one holds are lost", "sessions", n)
	default:
		c.log.Info("no other member stays to take over: the sessions here are lost", "sessions", n)
	}
}
