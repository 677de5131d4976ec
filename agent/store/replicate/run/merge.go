package run

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/commit"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Merge merges another member's record as a write of this one, and then finishes the op (S6).
func (r *Runner) Merge(o *request.Op) { r.accept(o) }

// WaitForMerge has an op wait if a merge of some session of its slot is pending, and reports whether it does.
func (r *Runner) WaitForMerge(id session.ID, o *request.Op) (waits bool) {
	w := r.writes.pending[o.Slot][id]
	isMerge := func(o *request.Op) bool { return o.Origin == request.Handoff }
	if w == nil || !w.IsMerge && !slices.ContainsFunc(w.queue, isMerge) {
		return false
	}
	r.answers.Enqueue(&w.reads, o, "the other copies of this session")
	return true
}

// startMerge begins the write that merges a handed-off record, if this member's own lacks anything. It needs no second
// replica (W1): the sender may be the learner that would become one, and cannot while it has such a record.
func (r *Runner) startMerge(o *request.Op) {
	h, theirs := o.Slot, o.Record
	e := r.records.Get(h, theirs.ID)
	var mine *session.Update
	if e != nil && r.store.Counts(e) {
		mine = r.store.StoredUpdate(e)
	}
	if mine == nil && r.mustNotReturn(h, theirs) || r.store.IsOldFlush(theirs.Full) {
		r.answers.Merged(o)
		return
	}
	merged := r.store.Merge(mine, theirs)
	if mine != nil && session.SameContent(merged.Full, e.Record()) && theirs.Version().Compare(e.Version()) <= 0 {
		if !merged.Full.Dead && merged.Left > mine.Left { // the other side has only used it
			r.touches.Extend(e, r.view.Now().Mono+int64(merged.Left))
		}
		r.answers.Merged(o)
		return
	}
	next := merged.Full.Restamp(r.versionAbove(h, e, merged.Full, theirs.Full))
	w := newWrite(h, o, e, &session.Change{Next: next, Full: true})
	w.IsMerge, w.own.Times = true, commit.Times{Age: merged.Age, Left: merged.Left, IsGiven: true}
	r.writes.begin(w)
}

// mustNotReturn reports whether a record is dropped if this member has none of its session.
func (r *Runner) mustNotReturn(h ring.Slot, u *session.Update) bool {
	rec := u.Full
	// This member may have deleted the key, and had no room for its tombstone (E7).
	mayBeDeleted := r.absence.HasForgotten() && rec.Origin != session.Unmarked && !rec.Dead && !rec.Apart
	return u.IsExpired() || rec.IsVoid() || mayBeDeleted || r.records.IsListed(h, u.ID)
}

// versionAbove returns a version above those of both sides, so that all replicas store the merged record.
func (r *Runner) versionAbove(h ring.Slot, e *session.Entry, merged, theirs *session.Record) session.Version {
	base := r.store.FirstVersion(h, theirs.ID)
	if e != nil {
		base = session.Version{Gen: r.store.Gen(h, e.Record()), Ver: e.Ver}
	}
	v := session.Version{Gen: r.store.Gen(h, merged), Ver: max(base.Ver, merged.Ver, theirs.Ver) + 1}
	if base.Gen.Compare(v.Gen) > 0 {
		v.Gen = base.Gen
	}
	return v
}
