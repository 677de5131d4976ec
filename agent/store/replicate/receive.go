package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/fetch"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// Control takes a message from the leader: a *ring.Grant, a *ring.TableUpdate or a *ring.AddInSyncNo. It ignores others.
func (n *Node) Control(t replica.Time, msg any, out *replica.Out) {
	n.begin(t, out)
	switch m := msg.(type) {
	case *ring.Grant:
		n.onGrant(m)
	case *ring.TableUpdate:
		n.update(m.Table)
	case *ring.AddInSyncNo:
		n.storage.receive(ring.Incarnation{}, m)
	}
	n.end()
}

// onGrant takes the table before the lease, so that the lease is for the slots in it.
func (n *Node) onGrant(g *ring.Grant) {
	if g.To.Boot != n.Boot {
		return
	}
	n.update(g.Table)
	split := n.mayHaveSplit()
	until, ok := n.lease.Accept(g)
	if !ok {
		return
	}
	n.Store.SetActive(g.Sent)
	n.Store.OnOthersStamp(g.Stamp)
	n.Store.Absence.OnGrant(g, n.Now().Mono)
	if wasAlone := n.driver.Standing().OnGrant(until, n.Now().Mono); wasAlone {
		n.onContact()
		n.reroute()
	} else if split { // no table says so if there was no leader
		n.fetches.SuspectAll()
	}
	n.gate.Recheck()
}

// maxMissed bounds how many log entries a table from another member may be ahead. A member that has missed more gets
// the table from the leader or its own Raft server, so that a faulty member cannot send a table that no later one replaces.
const maxMissed = 1 << 10

// Receive takes a message from another member. epoch is that of the sender's table.
func (n *Node) Receive(t replica.Time, from ring.Incarnation, epoch ring.Epoch, m message.Message, out *replica.Out) {
	n.begin(t, out)
	if u, ok := m.(*message.TableUpdate); ok && u.Table != nil {
		if mine := n.Table().Epoch; mine == 0 || u.Table.Epoch <= mine+maxMissed {
			n.update(u.Table)
		}
	}
	if n.listensTo(from, m) {
		n.hear(from, epoch)
		n.dispatch(from, m)
	}
	n.end()
}

// listensTo reports whether a message counts. A process that the table does not name may send pings, their
// answers and fetches, and anything else only while both are on one side without a leader.
func (n *Node) listensTo(from ring.Incarnation, m message.Message) bool {
	if n.Table().Names(from) {
		return true
	}
	known := slices.Contains(n.Side(), from)
	switch m.(type) {
	case *message.Ping, *message.Pong, *message.Fetch:
		known = known || slices.Contains(n.Gossip(), from)
	}
	return known && n.Table().Member(from.Num) != nil
}

// hear notes a sign of life. A member that was down and silent may have served alone, before any table says that it is back.
func (n *Node) hear(from ring.Incarnation, epoch ring.Epoch) {
	p := n.Peers.Peer(from.Num)
	isDown := n.Table().Member(from.Num).State == ring.Down && n.Table().Names(from)
	wasSilent := n.Now().Since(p.HeardAt()) > fetch.Timeout
	p.Heard(from.Boot, epoch, n.Now().Mono)
	if isDown && wasSilent {
		n.fetches.OnReturn(from.Num)
	}
}

func (n *Node) dispatch(from ring.Incarnation, m message.Message) {
	switch m := m.(type) {
	case *message.Forward:
		n.router.OnForward(from, m)
	case *message.Reply:
		n.router.OnReply(from, m)
	case *message.Seal:
		n.takeovers.OnSeal(from, m)
	case *message.SealAck:
		n.takeovers.OnSealAck(from, m)
	case *message.TableRequest:
		n.Peers.SendTable(from)
	case *message.Ping:
		n.onPing(from, m)
	case *message.Pong:
		n.onPong(from, m)
	default:
		n.storage.receive(from, m)
	}
}
