package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// Control takes a message from the leader: a *ring.Grant, a *ring.TableUpdate or a
// *ring.AddInSyncNo. It ignores others.
func (n *Node) Control(t replica.Time, msg any, out *replica.Out) {
	n.begin(t, out)
	switch m := msg.(type) {
	case *ring.Grant:
		n.onGrant(m)
	case *ring.TableUpdate:
		n.merge(m.Table)
	case *ring.AddInSyncNo:
		n.catchUps.OnRefusal(m)
	}
	n.end()
}

// onGrant takes the table before the lease, so that the lease is for the slots in it.
func (n *Node) onGrant(g *ring.Grant) {
	if g.To.Boot != n.Boot {
		return
	}
	n.merge(g.Table)
	split := n.mayHaveSplit()
	until, ok := n.lease.Accept(g)
	if !ok {
		return
	}
	n.SetActive(g.Sent)
	n.Absence.OnGrant(g, n.Now().Mono)
	if n.driver.Standing().OnGrant(until, n.Now().Mono) {
		n.onContact()
		n.retry()
	} else if split { // no table says so if there was no leader
		n.fetches.expectAll()
	}
	n.confirmations.release()
}

// maxMissed bounds how many log entries a table from another member may be ahead. A
// member that has missed more gets the table from the leader or its own Raft server, so
// that a faulty member cannot send a table that no later one replaces.
const maxMissed = 1 << 10

// Receive takes a message from another member. epoch is that of the sender's table.
func (n *Node) Receive(t replica.Time, from ring.Incarnation, epoch ring.Epoch, m message.Message, out *replica.Out) {
	n.begin(t, out)
	if u, ok := m.(*message.TableUpdate); ok && u.Table != nil && (n.Table().Epoch == 0 || u.Table.Epoch <= n.Table().Epoch+maxMissed) {
		n.merge(u.Table)
	}
	if n.listensTo(from, m) {
		p := n.Peer(from.Num)
		returns := n.Table().Member(from.Num).State == ring.Down && n.Table().Names(from) && t.Since(p.HeardAt()) > fetchTimeout
		if p.Heard(from.Boot, epoch, t.Mono); returns {
			p.Expect()
			n.fetches.expectBack(from.Num)
		}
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

func (n *Node) dispatch(from ring.Incarnation, m message.Message) {
	switch m := m.(type) {
	case *message.Forward:
		n.router.onForward(from, m)
	case *message.Reply:
		n.router.onReply(from, m)

	case *message.Replicate:
		n.onReplicate(from, m)
	case *message.Ack:
		n.onAck(from, m)
	case *message.RecordAck:
		if n.IsCurrent(m.SlotEpoch) {
			n.takeovers.OnAck(from, m)
		}
		n.onRecordAck(from, m)
	case *message.Touch:
		n.touches.OnTouch(from, m)
	case *message.TouchAck:
		if n.touches.OnTouchAck(from, m) {
			n.catchUps.OnTouchAck(from.Num)
			n.touchAcks.answer()
		}

	case *message.ReadReport:
		n.lender.OnReport(from, m)
	case *message.ReadLease:
		n.borrower.OnLease(from, m)
	case *message.Committed:
		n.borrower.OnCommitted(from, m)
	case *message.Recall:
		n.borrower.OnRecall(from, m)
	case *message.Seal:
		n.takeovers.OnSeal(from, m)
	case *message.SealAck:
		n.takeovers.OnSealAck(from, m)
	case *message.Compare:
		n.copies.OnCompare(from, m)
	case *message.Listing:
		n.onListing(from, m)
	case *message.Fetch:
		n.copies.OnFetch(from, m)
	case *message.Records:
		n.onRecords(from, m)

	case *message.Discard:
		n.copies.OnDiscard(from, m)
	case *message.DropRequest:
		n.retirement.OnDropRequest(from, m)
	case *message.DropPermit:
		n.retirement.OnDropPermit(from, m)

	case *message.Handoff:
		n.handoffs.accept(m.Slot, from, m.Update, nil)
	case *message.HandoffAck:
		n.router.onHandoffAck(from, m)

	case *message.TableRequest:
		n.SendTable(from)
	case *message.Ping:
		n.onPing(from, m)
	case *message.Pong:
		n.onPong(from, m)
	}
}

// onReplicate refuses writes from another slot epoch (W4).
func (n *Node) onReplicate(from ring.Incarnation, m *message.Replicate) {
	s := &n.Table().Slots[m.Slot]
	switch {
	case len(m.Updates) == 0:
	case m.Epoch != s.Epoch:
		n.Send(from, &message.TableRequest{})
	case !n.Refuses() && from.Num != s.Owner && n.IsOpen(m.Slot):
		n.handoffs.onReplicate(from, m)
	default:
		n.borrower.OnWrite(from, m)
		n.copies.OnReplicate(from, m)
	}
}

func (n *Node) onAck(from ring.Incarnation, m *message.Ack) {
	for _, a := range m.Writes {
		switch w := n.writes.byNumber[a.Write]; {
		case w == nil: // it is done, or was sent again in a newer slot epoch
		case a.NeedFull:
			n.Send(from, n.writes.inFull(w))
		default:
			n.writes.onAck(from, w)
			n.onRecordAck(from, &message.RecordAck{SlotEpoch: n.At(w.slot), ID: w.next.ID, Version: w.next.Version()})
		}
	}
}

// onRecordAck takes what another member has stored of the records that it lacked.
func (n *Node) onRecordAck(from ring.Incarnation, m *message.RecordAck) {
	n.catchUps.OnAck(from, m)
	n.transfers.OnAck(from, m)
}

func (n *Node) onListing(from ring.Incarnation, m *message.Listing) {
	if !n.IsCurrent(m.SlotEpoch) {
		return
	}
	switch m.Purpose {
	case message.ForTakeover:
		n.takeovers.OnListing(from, m)
	case message.ForCatchUp:
		n.catchUps.OnListing(from, m)
	case message.ForRepair:
		n.repairs.onListing(from, m)
	}
}

// handoffTag marks a Fetch whose records the owner merges as if they were handed off.
const handoffTag = ^uint64(0)

func (n *Node) onRecords(from ring.Incarnation, m *message.Records) {
	switch {
	case !n.IsCurrent(m.SlotEpoch):
	case m.Tag == 0:
		n.takeovers.OnRecords(from, m)
	default:
		for _, u := range m.Updates {
			n.handoffs.acceptFetched(m.Slot, from, u)
		}
		n.fetches.onRecords(from, m)
	}
}
