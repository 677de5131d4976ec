package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
)

// This file connects a Node to its standing: what it tells that, and what follows from a change.

// tickStanding searches for the others while there is no leader, and begins to serve alone (S2).
func (n *Node) tickStanding() {
	n.followAwait()
	switch me := n.Table().ByID(n.ID); {
	case n.Refuses():
		return
	case me == nil, me.Witness && !n.IsNamed(): // it has no predecessor whose sessions it could serve
		return
	case n.Table().IsOutdated(): // what it wrote alone would rule out a return to the release that wrote the table
		return
	}
	searches := n.driver.Standing().IsSearching(n.Now().Mono, n.IsNamed()) || n.Restart.IsUnsure()
	if searches && n.Now().Since(n.searchedAt) >= n.Params.Resend {
		n.search()
	}
	was := n.IsAlone()
	if changed := n.driver.Standing().Tick(n.Now().Mono, n.Table(), n.Sender()); !changed {
		return
	}
	n.driver.TakePlace()
	if !was {
		n.Store.OnAlone()
		n.order.OnAlone()
	}
	n.followSide()
}

// followAwait keeps this member from serving while it waits for the sessions that others have saved (S10).
func (n *Node) followAwait() {
	n.Restart.TickAwait()
	if n.driver.Standing().SetAwaiting(n.Restart.IsAwaiting(), n.Now().Mono) {
		n.onContact()
	}
}

// search pings the processes that the table or gossip names.
func (n *Node) search() {
	n.searchedAt = n.Now().Mono
	var all []ring.Incarnation
	for i := range n.Table().Members {
		if x := n.Table().Members[i].Incarnation(); x.Num != n.Sender().Num && !n.HasEnded(x) {
			all = append(all, x)
		}
	}
	for _, x := range n.Gossip() {
		if x.Num != n.Sender().Num && !n.Table().Names(x) {
			all = append(all, x)
		}
	}
	if n.Table().Pace() > 1 { // in a large cluster, pings from all to all would starve it
		all = slices.DeleteFunc(all, func(x ring.Incarnation) bool {
			return !n.Peers.IsPingDue(x.Num) || !n.driver.Standing().Seeks(x.Num, n.Now().Mono, n.Table(), n.Sender())
		})
	}
	for _, x := range all {
		n.Peers.Ping(x)
	}
}

// followSide is called when this member begins to serve alone, or reaches other members than before.
func (n *Node) followSide() {
	n.Store.Absence.OnDeparture(n.Now().Mono)
	n.runner.ForgetWatches()
	n.fetches.ResetAll()
	n.storage.onSide()
	for h := range ring.Slot(ring.Slots) {
		if n.Serves(h) && !n.IsOpen(h) && !n.extended.Has(h) {
			n.extended.Add(h)
			n.Store.ExtendDeadlines(h)
		}
	}
	n.gate.Recheck()
	for h := range ring.Slot(ring.Slots) {
		n.gate.Release(h)
	}
	n.reroute()
}

// onContact is called when this member stops serving alone.
func (n *Node) onContact() {
	if !n.IsNamed() {
		n.driver.LeavePlace()
		n.Restart.OnContact()
	}
	n.Store.DropOldHints()
	n.runner.ForgetWatches()
	n.fetches.ResetAll()
	n.fetches.SuspectAll()
	n.extended = ring.SlotSet{}
}

// onPing answers with what another member needs to know for its own standing.
func (n *Node) onPing(from ring.Incarnation, m *message.Ping) {
	n.Restart.OnSettled(m.Settled)
	mayGetHints := n.IsAlone() || n.Peers.Peer(from.Num).Epoch() > n.Table().Epoch && n.Restart.MayHandOff()
	n.Peers.Send(from, &message.Pong{
		Nonce: m.Nonce, Leased: n.IsLeased(), Alone: n.IsAlone(), Clean: !mayGetHints && n.Records.Hinted() == 0,
		Unsure: n.Restart.IsUnsure(), Awaits: n.Restart.IsAwaiting(),
	})
	if n.IsAlone() && !n.IsAlive(from) { // it may hold keys that read as missing until it is on this side
		n.searchedAt = 0
	}
}

func (n *Node) onPong(from ring.Incarnation, m *message.Pong) {
	if m.Nonce >= n.Peers.NextPing() {
		return
	}
	asked := min(int64(m.Nonce), n.Now().Mono)
	n.driver.Standing().OnAnswer(from, asked, m.Alone)
	if n.Table().Names(from) {
		n.Peers.OnPong(from, m.Nonce)
		n.fetches.OnPong(from.Num, m)
	}
	n.learnOfSaved(from, m)
	if m.Leased && n.driver.Standing().OnContact(asked, n.Now().Mono) {
		n.onContact()
		n.reroute()
	}
	n.gate.Recheck()
}

// learnOfSaved takes what another member knows about the sessions that absent ones have saved (S10).
func (n *Node) learnOfSaved(from ring.Incarnation, m *message.Pong) {
	switch {
	case !n.Restart.IsUnsure():
		return
	case m.Awaits:
		n.Restart.OnPeerAwaits()
	case m.Unsure:
	case m.Leased && n.Table().Names(from): // an owner fetches a member's hinted records only once the table names it
		n.Restart.OnPeerIsSure(from, !m.Clean)
	case m.Alone && !n.IsNamed(): // this process will serve on that member's side, and ask it for each session
		n.Restart.OnPeerIsSure(from, !m.Clean)
	}
	n.followAwait()
}

// mayHaveSplit reports whether this member has had no lease for so long that others may have served its slots.
func (n *Node) mayHaveSplit() bool {
	// The others may have requested their last leases a little earlier.
	return !n.Refuses() && n.lease.SentAt() != 0 && n.Now().Since(n.lease.SentAt()) > standing.PatienceIn(n.Table())-2*n.Params.Renew
}

// Alive takes the processes that gossip sees alive, and the members that vote in Raft.
func (n *Node) Alive(t replica.Time, alive []ring.Incarnation, voters []member.Number, out *replica.Out) {
	n.begin(t, out)
	for _, x := range n.Gossip() {
		if n.Table().Names(x) {
			n.Peers.Peer(x.Num).SeenAlive(max(n.Now().Wall, n.Store.Clock.Latest().UnixMilli())) // the clock may have been set back
		}
	}
	if !slices.Equal(alive, n.Gossip()) {
		n.searchedAt = 0
	}
	n.driver.Standing().OnGossip(alive, voters)
	n.end()
}

// Withhold keeps this member from serving alone while the cluster is in reach and does not admit it.
func (n *Node) Withhold(t replica.Time, on bool, out *replica.Out) {
	n.begin(t, out)
	if n.driver.Standing().Withhold(on, n.Now().Mono) {
		n.onContact()
	}
	n.end()
}

// PeerStops reports that a process is stopping, and saves the sessions that nobody takes over.
func (n *Node) PeerStops(t replica.Time, x ring.Incarnation, out *replica.Out) {
	n.begin(t, out)
	n.Restart.OnPeerStops(x)
	n.end()
}

// Reach says why a process cannot be reached.
type Reach uint8

// The reasons.
const (
	NoResponse Reach = iota
	Refused          // by its machine, or by a firewall
	Ended
	Replaced // It has ended, and a newer process runs at its address.
)

// PeerDown reports that the process which the table names for a member cannot be reached.
func (n *Node) PeerDown(t replica.Time, num member.Number, why Reach, out *replica.Out) {
	n.begin(t, out)
	if num != n.Sender().Num && num != 0 {
		n.Peers.ReportUnreachable(num, why != NoResponse)
		switch {
		case why == NoResponse:
			n.router.OnUnreachable(num)
		case why >= Ended, !n.IsNamed(): // a new process has had no connection whose end it could have seen
			n.driver.Standing().OnEnded(n.Incarnation(num), why == Replaced)
		}
	}
	n.end()
}
