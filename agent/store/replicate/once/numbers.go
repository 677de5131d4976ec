package once

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Numbers numbers the writes that enter at this process, and knows which of them it awaits.
type Numbers struct {
	entry uint64
	slots [ring.Slots]window
}

// window has a slot's writes from the first that is awaited on.
type window struct {
	mark   uint64
	writes []write
}

type write struct {
	until int64 // It is awaited until then; zero when it is done.
	stamp uint64
}

// NewNumbers returns the numbers of a process, which a random value tells from others.
func NewNumbers(random uint64) *Numbers { return &Numbers{entry: max(random&^1, 2)} }

// Next returns the id of a new write, and keeps its stamp.
func (n *Numbers) Next(h ring.Slot, now int64, stamp uint64) session.OpID {
	w, over := &n.slots[h], 0
	for over < len(w.writes) && w.writes[over].until <= now {
		over++
	}
	if w.mark += uint64(over); over == len(w.writes) && cap(w.writes) <= 64 {
		w.writes = w.writes[:0]
	} else {
		w.writes = w.writes[over:]
	}
	// The last attempt has to be over before its result goes.
	w.writes = append(w.writes, write{now + int64(session.ResultTime*3/4), stamp})
	return session.Numbered(session.Serial{Entry: n.entry, Number: w.mark + uint64(len(w.writes)-1), Mark: w.mark})
}

// Issued reports whether an id is from Next.
func (n *Numbers) Issued(id session.OpID) bool { return id.Serial().Entry == n.entry }

// Awaited returns the stamp of a write that is started again. It reports false if that is too late.
func (n *Numbers) Awaited(h ring.Slot, id session.OpID, now int64) (stamp uint64, ok bool) {
	if x := n.find(h, id); x != nil && x.until > now {
		return x.stamp, true
	}
	return 0, false
}

// Done notes that a write is not sent again.
func (n *Numbers) Done(h ring.Slot, id session.OpID) {
	if x := n.find(h, id); x != nil {
		x.until = 0
	}
}

func (n *Numbers) find(h ring.Slot, id session.OpID) *write {
	w, s := &n.slots[h], id.Serial()
	if s.Entry != n.entry || s.Number < w.mark || s.Number-w.mark >= uint64(len(w.writes)) {
		return nil
	}
	return &w.writes[s.Number-w.mark]
}
