package replicate

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// log logs a write when it is sent to the copies, so that the disks of all members
// write at the same time. If this process ends before the write is committed, the next
// one has the record as a copy would: the write may have happened.
func (ws *writes) log(w *write, e *session.Entry) {
	if !ws.Journal.IsOn() || w.unowned || w.op != nil && w.op.handoff != nil {
		return
	}
	updates := w.updates
	if ws.Journal.NeedsFull(w.slot) {
		updates = ws.inFull(w).Updates
	}
	for _, u := range updates {
		ws.LogUpdate(w.slot, e != nil && e.Hinted && u.ID == w.next.ID, u)
	}
	w.logged = ws.Journal.Last()
}

// isLoggedOnBase reports whether the log's last record of the session is the write,
// and is based on the present record.
func (ws *writes) isLoggedOnBase(w *write) bool {
	if w.logged == 0 {
		return false
	}
	var rec *session.Record
	if e := ws.entryOf(w); e != nil {
		rec = e.Rec
	}
	return rec == w.base
}

// storeLogged stores the records of a committed write, and logs them if the log does
// not have them.
func (ws *writes) storeLogged(w *write, age, left time.Duration) (e, twin *session.Entry) {
	if ws.isLoggedOnBase(w) {
		e = ws.Records.PutAt(ws.entryOf(w), w.slot, w.next, ws.Now.Mono, age, left)
		e.Logged = max(e.Logged, w.logged)
		if w.twin != nil {
			twin = ws.Records.Put(w.slot, w.twin, ws.Now.Mono, age, ws.IdleTime(w.twin))
			twin.Logged = w.logged
		}
		return e, twin
	}
	delta := w.updates[0]
	if w.logged != 0 {
		delta = nil // the log has another base
	}
	e = ws.Put(ws.entryOf(w), w.slot, w.next, age, left, delta)
	if w.twin != nil {
		twin = ws.Put(ws.Records.Get(w.slot, w.twin.ID), w.slot, w.twin, age, ws.IdleTime(w.twin), nil)
	}
	return e, twin
}

// undoLog logs the present record again after a write that was logged and did not
// become the session's record.
func (ws *writes) undoLog(w *write) {
	if w.logged == 0 {
		return
	}
	for _, id := range w.ids() {
		if e := ws.Records.Get(w.slot, id); e != nil {
			ws.LogRecord(e)
		} else {
			ws.LogRemoval(w.slot, id)
		}
	}
}

// dump logs everything in a slot again, the writes under way included.
func (ws *writes) dump(h ring.Slot) {
	ws.DumpSlot(h)
	for _, w := range ws.inOrder(h) {
		if ws.isLoggedOnBase(w) {
			ws.log(w, ws.entryOf(w))
		}
	}
}
