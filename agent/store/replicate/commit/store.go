package commit

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// This file has what Replicas does with a write that is safe.

// commit makes a write's records those of their sessions.
func (r *Replicas) commit(w *Write) {
	delete(r.byNumber, w.number)
	skipped := r.noteSkipped(w)
	isPartial := skipped || w.unowned // some replica, or the owner, lacks it
	if isPartial {
		r.degraded++
		r.loans.StopNotices()
	}
	isLogged := r.isLoggedLast(w)
	for i, x := range w.changes {
		r.noteLived(w, x)
		delta := r.mergeOtherSide(w, x, w.updates[i])
		r.put(w, x, delta, isLogged)
		if isPartial {
			r.store.AddHint(x.Entry, w.began)
		} else {
			r.agree(w, x)
		}
	}
	w.Replicas = r.ackedInSync(w)
	w.LacksAcks = int(w.Acks) > len(w.Replicas)
	r.end(w, Committed)
}

// noteSkipped finds the replicas that a write has not waited for, since they were out of reach (S2). They get it as
// soon as they can be reached, or the record is handed off to the next owner (S6). It reports whether there are any.
func (r *Replicas) noteSkipped(w *Write) (skipped bool) {
	if r.view.Refuses() {
		return false
	}
	note := func(x ring.Incarnation) {
		if x.Num == 0 || x == r.view.Self() || slices.ContainsFunc(w.awaited, func(a awaited) bool { return a.who == x }) {
			return
		}
		skipped = true
		if r.view.Owns(w.Slot) {
			for _, c := range w.changes {
				r.transfers.AddMissed(w.Slot, x, c.Next.ID)
			}
		}
	}
	for _, x := range r.view.Table().Slots[w.Slot].InSync {
		note(x)
	}
	note(r.learners[w.Slot])
	return skipped
}

// mergeOtherSide keeps what another member has written here while the write was pending: for a moment, two that
// have no leader can both serve a slot. It returns the update that leads to x.Next, which is u unless it has merged.
func (r *Replicas) mergeOtherSide(w *Write, x *Change, u *session.Update) *session.Update {
	if e := x.Entry; e != nil && e.Hinted && e.Sum() != x.base {
		u = r.store.Merge(r.store.StoredUpdate(e), r.fullUpdate(w, x))
		x.Next = u.Full
	}
	return u
}

// put stores a change in x.Entry, and logs it unless the log has it.
func (r *Replicas) put(w *Write, x *Change, delta *session.Update, isLogged bool) {
	t := r.timesOf(w, x)
	switch {
	case isLogged:
		x.Entry = r.store.PutLogged(x.Entry, w.Slot, x.Next, t)
		x.Entry.NoteLogged(w.logged)
	case w.logged != 0: // the log has another base, so it needs the whole record
		x.Entry = r.store.Put(x.Entry, w.Slot, x.Next, t, nil)
	default:
		x.Entry = r.store.Put(x.Entry, w.Slot, x.Next, t, delta)
	}
}
