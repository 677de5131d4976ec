package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// log logs a write when it is sent to the copies, so that the disks of all members
// write at the same time. If this process ends before the write is committed, the next
// one has the records as a copy would: the write may have happened.
func (ws *writes) log(w *write) {
	if !ws.Journal.IsOn() || w.unowned || w.op != nil && w.op.handoff != nil {
		return
	}
	updates := w.updates
	needsFull := func(u *session.Update) bool { return ws.Journal.NeedsFull(w.slot, u.ID) }
	if w.logged != 0 || slices.ContainsFunc(updates, needsFull) { // a delta cannot follow itself
		updates = ws.inFull(w).Updates
	}
	for x := range w.changes {
		ws.LogUpdate(w.slot, x.entry != nil && x.entry.Hinted, updates[0])
		updates = updates[1:]
	}
	w.logged = ws.Journal.Last()
}

// isLoggedOnBase reports whether the log has the write, and that is based on the present records.
func (ws *writes) isLoggedOnBase(w *write) bool {
	if w.logged == 0 {
		return false
	}
	for x := range w.changes {
		if e := ws.entryOf(w, x); e == nil && x.base != 0 || e != nil && e.Sum() != x.base {
			return false
		}
	}
	return true
}

// isLoggedLast reports whether, beyond that, the log has nothing later of the write's sessions.
func (ws *writes) isLoggedLast(w *write) bool {
	if !ws.isLoggedOnBase(w) {
		return false
	}
	for x := range w.changes {
		if x.entry != nil && x.entry.Logged > w.logged {
			return false
		}
	}
	return true
}

// undoLog logs the present records again after a write that was logged and did not
// become the sessions' records.
func (ws *writes) undoLog(w *write) {
	if w.logged == 0 {
		return
	}
	for x := range w.changes {
		if e := ws.entryOf(w, x); e != nil {
			ws.LogRecord(e)
		} else {
			ws.LogRemoval(w.slot, x.next.ID)
		}
	}
}

// dump logs the next records of a slot again, and their writes under way. It reports whether there are more.
func (ws *writes) dump(h ring.Slot) (more bool) {
	return ws.DumpSlot(h, func(span session.Span) {
		inSpan := func(u *session.Update) bool { return span.Has(session.PartOf(u.ID)) }
		for _, w := range ws.inOrder(h) {
			if slices.ContainsFunc(w.updates, inSpan) && ws.isLoggedOnBase(w) {
				ws.log(w)
			}
		}
	})
}
