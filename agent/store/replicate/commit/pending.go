package commit

import (
	"iter"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// pending has the writes that have begun and not ended. It is what both committers have in common.
type pending struct {
	view    *replica.View
	records records
	store   store

	// Both have the writes in the order in which they began. One that has ended stays until the next tick.
	all   []*Write
	slots [ring.Slots][]*Write

	events request.List[Event]
	begun  uint64
}

func newPending(b replica.Base) pending {
	return pending{view: b.View, records: b.Store.Records, store: b.Store}
}

// Events implements Committer.
func (p *pending) Events() *request.List[Event] { return &p.events }

// Len returns the number of writes that are pending, or have ended since the last tick.
func (p *pending) Len() int { return len(p.all) }

// add makes a write pending, and computes its updates.
func (p *pending) add(w *Write) {
	w.began, w.updates = p.view.Now().Mono, w.room.updates[:0]
	for i, x := range w.changes {
		room := &w.room.update
		if i > 0 {
			room = new(session.Update)
		}
		x.Next = x.Edit.Next
		if x.Entry != nil {
			x.base = x.Entry.Sum()
		}
		u := x.withTimes(p.store.Update(x.Entry, x.Edit, room))
		x.latest = p.store.LatestAfter(x.Entry, &x.Next.Header, u.Left, x.isUse())
		u.Latest = x.latest
		w.updates = append(w.updates, u)
	}
	p.all, p.slots[w.Slot] = append(p.all, w), append(p.slots[w.Slot], w)
	p.begun++
}

// end gives a write its final event.
func (p *pending) end(w *Write, outcome Outcome) {
	w.done = true
	p.events.Add(Event{w, outcome})
}

// inSlot yields a slot's pending writes in the order in which they began.
func (p *pending) inSlot(h ring.Slot) iter.Seq[*Write] {
	return func(yield func(*Write) bool) {
		for _, w := range p.slots[h] {
			if !w.done && !yield(w) {
				return
			}
		}
	}
}

// dropEnded forgets the writes that have ended.
func (p *pending) dropEnded() {
	if len(p.all) == 0 {
		return
	}
	hasEnded := func(w *Write) bool { return w.done }
	p.all = slices.DeleteFunc(p.all, hasEnded)
	for h := range p.slots {
		if len(p.slots[h]) > 0 {
			p.slots[h] = slices.DeleteFunc(p.slots[h], hasEnded)
		}
	}
}

// entryOf returns the present entry of a change's session, or nil if it has none.
func (p *pending) entryOf(w *Write, x *Change) *session.Entry {
	x.Entry = p.records.GetAgain(x.Entry, w.Slot, x.Next.ID)
	return x.Entry
}

// fullUpdate returns a change with its whole record.
func (p *pending) fullUpdate(w *Write, x *Change) *session.Update {
	u := x.withTimes(p.store.FullUpdate(p.entryOf(w, x), x.Next))
	u.Latest = max(x.latest, p.store.LatestAfter(x.Entry, &x.Next.Header, u.Left, false)) // it may have been touched meanwhile
	return u
}

// noteLived sets Change.Lived.
func (p *pending) noteLived(w *Write, x *Change) {
	e := p.entryOf(w, x)
	x.Lived = e != nil && !e.Dead && !e.IsFlushed()
}

// timesOf returns the times with which a change is stored now.
func (p *pending) timesOf(w *Write, x *Change) session.Times {
	took := p.view.Now().Since(w.began)
	t := session.Times{Age: x.Age, Left: p.sentLeft(x)}
	if x.Entry != nil {
		t.Age = p.view.Now().Since(x.Entry.Born)
	}
	if x.Entry != nil && !x.Entry.Dead && !x.isUse() {
		t.Idle = p.view.Now().Since(x.Entry.Used)
	}
	if x.OfKey && !x.Next.Dead {
		t.Left = max(t.Left-took, 1) // or a key that is written all the time would live on
	}
	if x.latest > 0 {
		t.Latest = max(x.latest-took, t.Left)
	}
	return t
}

// sentLeft returns the time left that a change had when its write began.
func (p *pending) sentLeft(x *Change) time.Duration {
	if !x.IsGiven || x.Next.Dead {
		return p.store.IdleTime(x.Next)
	}
	return x.Left
}

// agree is called when all keepers of a session have stored a change. They also have its margin then (E4).
func (p *pending) agree(w *Write, x *Change) {
	if e := x.Entry; x.isUse() && !e.Dead && e.TTL > 0 {
		e.Agree(p.store.EndOfMargin(e, w.began, p.sentLeft(x), x.latest))
	}
}
