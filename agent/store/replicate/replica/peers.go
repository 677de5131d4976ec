package replica

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
)

// Peer is what this member knows of another one.
type Peer struct {
	Epoch            ring.Epoch // the newest table that it has for certain
	UnreachableUntil int64      // until then it counts as unreachable from here
	HeardAt          int64      // when its last message arrived
	Refused          bool       // because its address refused a connection
	AliveUntil       int64      // the wall time at which gossip was last known to see it alive
	Delays           Delays     // of its acknowledgements of writes served here

	boot        member.Boot // of the process that sent the last message
	clock       int64       // its clock showed at least this
	clockAt     int64       // at this time on this member's; zero: never
	pinged      uint64      // the nonce of the last Ping
	confirmed   uint64      // that of the last one that it answered without a newer table
	owesSince   int64       // when the first unanswered one was sent; zero: there is none
	tableSent   ring.Epoch
	tableSentAt int64
	reportedAt  int64
	silentAt    int64
}

// Peer returns what is known of a member.
func (s *State) Peer(num member.Number) *Peer {
	p := s.peers[num]
	if p == nil {
		p = &Peer{}
		s.peers[num] = p
	}
	return p
}

// Heard notes a message from a process, which had the table of this epoch.
func (p *Peer) Heard(boot member.Boot, epoch ring.Epoch, now int64) {
	if p.boot != boot {
		p.boot, p.Epoch, p.tableSent, p.clockAt, p.confirmed = boot, 0, 0, 0, 0
	}
	p.Epoch, p.UnreachableUntil, p.HeardAt = max(p.Epoch, epoch), 0, now
}

// SetClock takes the time that a reply has brought.
func (p *Peer) SetClock(theirs, now int64) {
	if theirs != 0 && theirs > p.ClockAt(p.boot, now) {
		p.clock, p.clockAt = theirs, now
	}
}

// ClockAt returns a time that a process's clock has reached when this member's shows at.
func (p *Peer) ClockAt(boot member.Boot, at int64) int64 {
	if p.clockAt == 0 || p.boot != boot {
		return -1 // no clock shows less
	}
	passed := time.Duration(at - p.clockAt)
	return p.clock + int64(passed-2*ring.MaxDrift(passed))
}

// Delays returns the delays of all members that have acknowledged writes.
func (s *State) Delays() map[member.Number]Delays {
	out := map[member.Number]Delays{}
	for num, p := range s.peers {
		if p.Delays != (Delays{}) {
			out[num] = p.Delays
		}
	}
	return out
}

// IsReachable reports whether a member answers pings, and was not reported as unreachable lately.
func (s *State) IsReachable(num member.Number) bool {
	return s.Peer(num).UnreachableUntil <= s.Now.Mono && !s.IsSilent(num, s.Params.Resend)
}

// Send sends m. It sends the table first, unless the receiver has it.
func (s *State) Send(to ring.Incarnation, m message.Message) { s.post(to, m, false, s.logRecordOf(m)) }

// Acknowledge answers a Replicate. Acknowledgements of writes that follow each other in a step
// leave as one message.
func (s *State) Acknowledge(to ring.Incarnation, m *message.Replicate, needFull bool) {
	if m.Write == 0 {
		s.Send(to, &message.RecordAck{SlotEpoch: m.SlotEpoch, ID: m.Updates[0].ID, Version: m.Updates[0].Version()})
		return
	}
	a := message.WriteAck{Write: m.Write, NeedFull: needFull}
	if n := len(s.Out.Sends); n > 0 {
		last := &s.Out.Sends[n-1]
		if acks, ok := last.Msg.(*message.Ack); ok && last.To == to {
			acks.Writes, last.After = append(acks.Writes, a), s.logRecordOf(acks)
			return
		}
	}
	s.Send(to, &message.Ack{Writes: []message.WriteAck{a}})
}

// SendBulk sends m behind other messages.
func (s *State) SendBulk(to ring.Incarnation, m message.Message) {
	s.post(to, m, true, s.logRecordOf(m))
}

// SendReply sends the answer to a forwarded request. It leaves when the log record
// after is on disk.
func (s *State) SendReply(to ring.Incarnation, m *message.Reply, after uint64) {
	if s.Table.Speaks(member.Protocol4) {
		m.Clock = s.Now.Mono
	}
	s.post(to, m, false, after)
}

func (s *State) post(to ring.Incarnation, m message.Message, bulk bool, after uint64) {
	if to.Num == s.Sender().Num || to.Num == 0 {
		return
	}
	p := s.Peer(to.Num)
	if p.Epoch < s.Table.Epoch && (p.tableSent < s.Table.Epoch || s.Now.Since(p.tableSentAt) > s.Params.Resend) && s.needsTable(m) {
		s.sendTable(to, p)
	}
	s.Out.Sends = append(s.Out.Sends, Send{To: to, Bulk: bulk, Msg: m, After: after})
}

// needsTable reports whether the table goes ahead of a message. In a large cluster, each member's search would send
// the whole table to all others. One that lacks it asks after a Pong.
func (s *State) needsTable(m message.Message) bool {
	switch m.(type) {
	case *message.Ping, *message.Pong:
		return standing.Pace(s.Table) == 1
	}
	return true
}

// SendTable answers a member that asks for the table. It lacks the table even if
// that was sent to it before.
func (s *State) SendTable(to ring.Incarnation) {
	if p := s.Peer(to.Num); p.Epoch < s.Table.Epoch {
		s.sendTable(to, p)
	}
}

func (s *State) sendTable(to ring.Incarnation, p *Peer) {
	p.tableSent, p.tableSentAt = s.Table.Epoch, s.Now.Mono
	s.Out.Sends = append(s.Out.Sends, Send{To: to, Msg: &message.TableUpdate{Table: s.Table.Since(p.Epoch)}})
}

// reports are this member's observations of others, for the leader.
type reports struct {
	slow   []ring.Incarnation // copies that delayed something in the last tick
	silent []ring.Incarnation // to be reported with the next tick
	sentAt int64
}

// ReportDelay is called while a copy has not acknowledged what it was sent some time ago.
func (s *State) ReportDelay(x ring.Incarnation, waited time.Duration) {
	s.ReportSilent(x.Num, waited)
	if waited > s.Params.Slow {
		s.reportSlow(x)
	}
}

func (s *State) reportSlow(x ring.Incarnation) {
	if !slices.Contains(s.reports.slow, x) {
		s.reports.slow = append(s.reports.slow, x)
	}
}

// ReportUnreachable reports that a member cannot be reached from here. refused says that its
// address refused a connection. This member's requests avoid the path at once; the leader
// decides whether the other member is down.
func (s *State) ReportUnreachable(num member.Number, refused bool) {
	p := s.Peer(num)
	p.UnreachableUntil, p.Refused = s.Now.Mono+1e9, refused
	if s.Now.Since(p.reportedAt) >= s.Params.Resend || refused && p.reportedAt+50e6 < s.Now.Mono {
		p.reportedAt = s.Now.Mono
		s.report()
	}
}

// ReportSilent is called while a request waits for a member. It has the leader probe one that sends nothing
// either (L2f), and finds out whether the way to it is broken.
func (s *State) ReportSilent(num member.Number, waited time.Duration) {
	p, after := s.Peer(num), s.Params.Slow/3
	if waited >= s.Params.Resend {
		s.PingAgain(num)
	}
	if min(waited, s.Now.Since(p.HeardAt), s.Now.Since(p.silentAt)) >= after && !s.Refuse && s.Table.Speaks(member.Protocol3) && !s.IsAlone() {
		p.silentAt = s.Now.Mono
		s.reports.silent = append(s.reports.silent, s.Incarnation(num))
	}
}

// ClearSlow begins a new tick's list of slow copies.
func (s *State) ClearSlow() { s.reports.slow = s.reports.slow[:0] }

// TickReport reports slow copies for as long as they are slow (W5, L11, L2b).
func (s *State) TickReport() {
	if len(s.reports.silent) > 0 || len(s.reports.slow) > 0 && s.Now.Since(s.reports.sentAt) >= s.Params.Resend {
		s.report()
	}
}

// report sends everything that is known, since the leader takes the last report
// for complete.
func (s *State) report() {
	s.reports.sentAt = s.Now.Mono
	r := &ring.Report{From: s.Self, Slow: slices.Clone(s.reports.slow), Silent: s.reports.silent}
	s.reports.silent = nil
	for _, num := range SortedKeys(s.peers) {
		if p := s.peers[num]; p.UnreachableUntil > s.Now.Mono && s.Table.Member(num) != nil {
			r.Unreachable = append(r.Unreachable, ring.Unreachable{Who: s.Incarnation(num), Refused: p.Refused})
		}
	}
	s.Out.Leader = append(s.Out.Leader, r)
}

// SortedKeys returns the members that m has entries for, in order: no decision may
// depend on the order of a map.
func SortedKeys[V any](m map[member.Number]V) []member.Number {
	keys := make([]member.Number, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
