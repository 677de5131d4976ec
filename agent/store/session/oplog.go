package session

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

// opLog frees the results of one slot's operations as soon as nobody can ask for them (W7). The results are in the
// records, because they travel with them.
type opLog struct {
	entries []*Entry // whose records may have operations, in the order in which they are examined
	removed int      // about how many of them were removed from the table
	marks   []mark
}

// mark is the highest Serial.Mark that one process has sent with a write of the slot's keys.
type mark struct {
	Serial
	at int64
}

func (l *opLog) see(s Serial, now int64) {
	if i := slices.IndexFunc(l.marks, func(m mark) bool { return m.Entry == s.Entry }); i >= 0 {
		l.marks[i].Mark, l.marks[i].at = max(l.marks[i].Mark, s.Mark), now
	} else if s.Entry != 0 {
		l.marks = append(l.marks, mark{s, now})
	}
}

func (l *opLog) hasPassed(s Serial) bool {
	return slices.ContainsFunc(l.marks, func(m mark) bool { return m.passes(s) })
}

// onRemove keeps removed entries, which count for no limit, to an eighth of the list.
func (l *opLog) onRemove(e *Entry) {
	if !e.withOps {
		return
	}
	if l.removed++; l.removed > len(l.entries)/8 {
		l.entries, l.removed = slices.DeleteFunc(l.entries, (*Entry).Removed), 0
	}
}

// isAnswered reports whether none of a key's operations is sent again. Records without Marks keep theirs: they go to
// external stores, which know nothing of a slot's marks, or were stored before format 4.
func (l *opLog) isAnswered(e *Entry) bool {
	for _, op := range slices.Backward(e.Ops()) {
		if e.Origin == Unmarked || !l.hasPassed(op.serial()) {
			return false
		}
	}
	return true
}

// HasPassed reports whether an agent has stopped waiting for an operation. Its result may be gone, so a late copy
// must not run.
func (t *Table) HasPassed(h ring.Slot, id OpID) bool { return t.slots[h].ops.hasPassed(id.Serial()) }

// logOps is called when an entry has got a record. It examines two earlier ones, so the log shrinks as fast as it can grow.
func (t *Table) logOps(e *Entry, now int64) {
	l, ops := &t.slots[e.slot].ops, e.Ops()
	if len(ops) == 0 {
		return
	}
	if e.Origin != Unmarked {
		l.see(ops[len(ops)-1].serial(), now)
		for range min(2, len(l.entries)) {
			t.examineNext(l)
		}
	}
	if !e.withOps {
		e.withOps, l.entries = true, append(l.entries, e)
	}
}

func (t *Table) examineNext(l *opLog) {
	e := l.entries[0]
	if len(l.entries) <= 8 { // as a rule: keep the memory
		l.entries = slices.Delete(l.entries, 0, 1)
	} else {
		l.entries[0], l.entries = nil, l.entries[1:]
	}
	if e.withOps = !e.Removed() && !l.isAnswered(e); e.withOps {
		l.entries = append(l.entries, e)
	} else {
		t.keepOps(e, nil)
	}
}

// keepOps leaves an entry only these of its operations.
func (t *Table) keepOps(e *Entry, ops []Op) {
	if e.Removed() || len(ops) == len(e.Ops()) {
		return
	}
	if len(ops) == 0 && !e.Dead && e.record.isPlain() {
		t.addMemory(e, -int64(e.record.opsMemory()))
		e.pack()
		return
	}
	before := e.Memory()
	e.hold(e.record.withOps(append([]Op(nil), ops...)))
	t.addMemory(e, e.Memory()-before)
}

// PruneOps removes the remembered operations of a slot that are old enough, so that they
// take no memory in idle sessions.
func (t *Table) PruneOps(h ring.Slot, now int64) {
	l := &t.slots[h].ops
	var ops []Op
	var kept []*Entry
	for _, e := range l.entries {
		ops = pruneOps(append(ops[:0], e.Ops()...), now)
		t.keepOps(e, ops)
		if e.withOps = !e.Removed() && len(ops) > 0; e.withOps {
			kept = append(kept, e)
		}
	}
	l.entries = kept
	l.marks = slices.DeleteFunc(l.marks, func(m mark) bool { return time.Duration(now-m.at) > ResultTime })
}
