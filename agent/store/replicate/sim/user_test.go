package sim

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// user is a client that uses one session, which must never expire early (V7).
type user struct {
	w        *world
	id       session.ID
	slot     ring.Slot
	lives    int
	used     int64   // when the last acknowledged use began, initially the first request
	epoch    uint64  // of the slot, when that use was acknowledged
	usedLate bool    // serve mode: the use was after the deadline, when a tombstone may have been on its way
	alone    holders // see world.soleHolder
	created  bool
}

const userTTL = 8 * time.Second

func (u *user) begin() {
	w := u.w
	u.slot = w.load.slots[w.rng.IntN(len(w.load.slots))]
	u.id, u.created, u.used = w.load.mint(u.slot), false, w.now
	u.use()
}

func (u *user) use() {
	w := u.w
	if w.now > w.load.end {
		return
	}
	h := w.hosts[w.rng.IntN(len(w.hosts))]
	boot, id, began := h.boot, u.id, w.now
	if !h.up {
		w.at(100*ms, -1, u.use)
		return
	}
	req := &session.Request{Kind: session.Touch, ID: u.id}
	if !u.created {
		req.Kind, req.TTL = session.Create, userTTL
	}
	answered := false
	next := func(a *replica.Answer) {
		if answered || u.id != id {
			return
		}
		answered = true
		if a != nil {
			w.logf("user %s: %d %s by %d left %v", u.id[12:16], a.Resp.Status, a.Resp.Code, a.Resp.Owner, a.Resp.Left)
		}
		wait := w.between(100*ms, 2500*ms)
		switch {
		case a == nil:
		case a.Resp.Status == session.OK, a.Resp.Code == "session_exists":
			if a.Resp.Status == session.OK {
				u.usedLate = !w.refuse && u.created && began > u.used+int64(userTTL)
				u.used, u.epoch, u.alone = began, w.raft.table.Slots[u.slot].Epoch, w.soleHolder(a.Resp, began)
			}
			if !u.created {
				// If the session exists, an earlier request created it: a refused one does not
				// count as a use.
				u.created, u.usedLate, u.lives = true, false, u.lives+1
			}
			if w.chance(0.3) && !u.usedLate {
				u.renew(h, w.rng.IntN(15))
			}
			switch {
			case w.chance(0.08): // until after the deadline
				wait = int64(userTTL) + w.between(3*sc, 6*sc)
			case w.chance(0.2): // nearly until the deadline
				wait = int64(userTTL) - w.between(500*ms, 4500*ms)
			}
		case a.Resp.Status == session.NotFound && u.created:
			if early := u.used + int64(float64(userTTL)*0.985) - w.now; early > 0 && !u.usedLate && (w.refuse || !w.partitions) && (u.alone == nil || u.alone.alive(w)) && !w.isStale(a.Resp, u.slot, u.epoch) {
				w.check.fail("V7: a session ended %v early", time.Duration(early))
			}
			w.stats["expired"]++
			w.at(wait, -1, u.begin)
			return
		}
		w.at(wait, -1, u.use)
	}
	w.at(w.between(50*us, 500*us), h.idx, func() {
		if w.now-began < connectionLife && h.up && h.boot == boot {
			h.ask(req, next)
		}
	})
	w.at(2600*ms, -1, func() { next(nil) })
}
