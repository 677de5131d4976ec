package replicate

import (
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
)

// staleGuard keeps an owner from serving old records after it slept or was cut off, in
// serve mode (S1b). After a silence longer than Params.Silence it asks for a newer table
// before its first read or write. If no member responds it serves, and marks its answers as
// stale until one does. If there was no leader, others may have served its slots without a newer
// table; then rejoins ask them for each session. In refuse mode the lease protects instead:
// nobody else owns its slots before that is over.
type staleGuard struct {
	*answers
	serve     func(*op)
	lease     *replica.Lease
	rejoins   *rejoins
	leasedAt  int64 // when the last lease before the silence was requested; 0: none was
	suspectAt int64
	heardAt   int64  // the last message from another member
	nonce     uint64 // of the last Ping; 0: the next one is due
	pingedAt  int64
	hailedAt  int64 // when it last asked for a sign of life
	waiting   []*op
}

// onMessage is called for each message. A message does not end the isolation: it may have
// waited in a buffer.
func (g *staleGuard) onMessage() { g.heardAt = g.Now.Mono }

// onPause is called when this process did not run for a while. The messages in its buffers may
// be old.
func (g *staleGuard) onPause() {
	if g.hasPeers() && !g.HasBackend() && !g.Alone {
		g.suspect()
	}
}

func (g *staleGuard) suspect() {
	if !g.Suspect && !g.Isolated {
		g.leasedAt = g.lease.SentAt
	}
	g.Suspect, g.suspectAt, g.nonce = true, g.Now.Mono, 0
}

// hasPeers reports whether another member may have a newer table.
func (g *staleGuard) hasPeers() bool {
	for i := range g.Table.Members {
		if m := &g.Table.Members[i]; m.Num != g.Self.Num && (m.State == ring.Up || m.State == ring.Joining || m.State == ring.Stopping) {
			return true
		}
	}
	return false
}

func (g *staleGuard) tick() {
	if !g.Suspect && !g.Isolated && !g.Refuse && g.Self.Num != 0 && g.hasPeers() && g.isSilent() {
		g.suspect()
	}
	if !g.Suspect && !g.Isolated || g.Refuse {
		return
	}
	since := g.Now.Since(g.pingedAt)
	switch {
	case g.nonce == 0, !g.Suspect && g.heardAt > g.pingedAt && since > g.Params.Silence:
		g.ping()
	case g.Suspect && since > g.Params.PingTimeout:
		g.Isolated = true
		g.release()
	}
}

// isSilent reports whether no member has been heard for Params.Silence. It hails them shortly before,
// because a quiet member hears only the leader, which may be the one that has failed.
func (g *staleGuard) isSilent() bool {
	last := max(g.heardAt, g.lease.GrantedAt)
	if g.Now.Since(last) <= g.Params.Silence*5/6 {
		return false
	}
	if g.Busy = true; g.hailedAt <= last {
		g.hailedAt = g.Now.Mono
		g.sendPings(0)
		return false
	}
	return g.Now.Since(last) > g.Params.Silence
}

// ping asks all members that may have a newer table.
func (g *staleGuard) ping() {
	g.nonce, g.pingedAt = g.NextSeq(), g.Now.Mono
	g.sendPings(g.nonce)
}

func (g *staleGuard) sendPings(nonce uint64) {
	for i := range g.Table.Members {
		if m := &g.Table.Members[i]; m.Num != g.Self.Num && m.State != ring.Down {
			g.Send(m.Incarnation(), &message.Ping{Nonce: nonce})
		}
	}
}

// wait has a request wait for the answer.
func (g *staleGuard) wait(o *op) {
	if g.nonce == 0 {
		g.ping()
	}
	g.enqueue(&g.waiting, o, "this member to get the present table")
}

// onPing answers, unless this member is suspect itself.
func (g *staleGuard) onPing(from ring.Incarnation, m *message.Ping) {
	if !g.Suspect {
		g.Send(from, &message.Pong{Nonce: m.Nonce})
	}
}

// onPong confirms that this member has the newest table. If the sender has a newer one,
// this member asks for it, and pings again. An answer to an old Ping proves nothing.
func (g *staleGuard) onPong(from ring.Incarnation, m *message.Pong) {
	if !g.Suspect && !g.Isolated || m.Nonce != g.nonce || g.nonce == 0 || g.Now.Since(g.pingedAt) > g.Params.Silence {
		return
	}
	if g.Peer(from.Num).Epoch > g.Table.Epoch {
		g.nonce = 0
		g.Send(from, &message.TableRequest{})
		return
	}
	g.confirm()
}

// onGrant confirms it, too, if the leader got the request after the silence. recent says
// that the grant was not delayed.
func (g *staleGuard) onGrant(sent int64, recent bool) {
	if (g.Suspect || g.Isolated && recent) && sent >= g.suspectAt {
		g.confirm()
	}
}

func (g *staleGuard) confirm() {
	// The others may have requested their last leases a little earlier.
	if !g.Refuse && g.leasedAt != 0 && g.Now.Since(g.leasedAt) > ring.LeaseTime-2*g.Params.Renew {
		g.rejoins.onReturn()
	}
	g.Isolated, g.nonce = false, 0
	g.release()
}

// release serves the requests that waited.
func (g *staleGuard) release() {
	if g.Suspect = false; !g.Refuse {
		g.GraceUntil = g.Now.Mono + int64(g.Params.OpBudget)
	}
	for _, o := range takeAll(&g.waiting) {
		g.serve(o)
	}
}
