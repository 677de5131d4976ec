package replicate

import (
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/replicate/copies"
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/replicate/restart"
	"github.com/rondel-project/rondel/agent/ring"
)

// detached is the mode of a member without contact to a leader, in serve mode (S2). Gossip
// says which members are alive. What the member acknowledges is merged later.
type detached struct {
	*fetches
	copies  *copies.Copies
	lease   *replica.Lease
	restart *restart.Restart
	epoch   ring.Epoch // of the table when the mode began

	// servers are the members to which this one sent requests while it was detached. Until
	// viaUntil, requests go to the owner by way of them: they have records that the owner
	// may still lack.
	servers  [ring.Slots]member.Number
	viaUntil int64
	viaSince int64 // A server that has been silent since then has acknowledged nothing to this member.
}

const viaPeriod = 10 * time.Second

// tick begins the mode if there was no contact to a leader for the length of a lease. It
// reports whether it did.
func (d *detached) tick() bool {
	s := &d.Detached
	if s.On || d.Table.Settings.NeedLeases() || d.Self.Num == 0 || d.Now.Since(d.lease.LastContact()) <= ring.LeaseTime {
		return false
	}
	s.On, s.SinceWall, d.epoch = true, d.Now.Wall, d.Table.Epoch
	s.Count++
	if d.viaUntil <= d.Now.Mono {
		clear(d.servers[:])
		d.viaSince = d.Now.Mono
	}
	return true
}

// fetchFirst reports whether a request can be served. Before the first one for a session, the
// other living copies are asked for it. A session that this member does not have may exist at
// a member that it cannot ask; then it is not certain that there is none.
func (d *detached) fetchFirst(o *op) bool {
	if !d.Table.Slots[o.slot].InSyncHas(d.Self) {
		return d.standIn(o)
	}
	h, id, tag := o.slot, o.req.ID, uint64(d.Detached.Count)
	x := d.slots[h][id]
	if x == nil || x.tag != tag {
		x = &fetch{slot: h, id: id, tag: tag, timeout: d.Params.FetchTimeout, complete: true}
		for _, c := range d.Table.Slots[h].InSync {
			if c == d.Self {
				continue
			}
			if d.Detached.Alive[c] {
				x.from = append(x.from, c)
			} else {
				x.complete = false
			}
		}
		d.start(x)
	}
	if !x.done {
		d.wait(x, o)
		return false
	}
	if id.IsKey() && len(x.from) == 0 {
		// A key does not show its age, and applications read a new visitor's before they write it.
		// So it is missing if no living copy has it.
		return true
	}
	if !x.complete && d.Records.Get(h, id) == nil && !(o.req.Kind.Mutates() && d.MayCreate(h, id)) {
		d.finish(o, message.Unavailable("not_certain", "this part of the cluster does not hold the session, and cannot ask the members that may; try again"))
		return false
	}
	return true
}

// onRecords stores the records of another copy.
func (d *detached) onRecords(from ring.Incarnation, m *message.Records) {
	for _, u := range m.Updates {
		if x := d.slots[m.Slot][u.ID]; u.Full != nil && x != nil && x.tag == m.Tag {
			d.copies.Store(m.Slot, u, false)
			if m.Tag == message.HintedOnly {
				d.AddHint(d.Records.Get(m.Slot, u.ID), d.Now.Mono)
			}
		}
	}
	d.fetches.onRecords(from, m)
}

// formerServer returns the member that served the slot while this one was detached, if the
// request should go by way of it. 0: the request goes to the owner.
func (d *detached) formerServer(h ring.Slot, owner member.Number) member.Number {
	s := &d.Detached
	if s.On && d.Table.Epoch == d.epoch {
		d.viaUntil = d.Now.Mono + int64(viaPeriod)
		// Gossip may see the owner again before there is a newer table.
		if v := d.servers[h]; v == 0 || v == owner || !s.Alive[d.Incarnation(v)] {
			d.servers[h] = owner
			return 0
		}
	}
	if v := d.servers[h]; d.Now.Mono < d.viaUntil && v != owner && v != d.Self.Num && d.Incarnation(v).Num != 0 && d.IsReachable(v) &&
		d.Peer(v).HeardAt >= d.viaSince {
		return v
	}
	return 0
}
