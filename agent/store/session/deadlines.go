package session

import (
	"container/heap"
	"math"
	"slices"
)

// deadlines is a heap of the entries that can expire. A use of a session does not move it: the entry gets its
// later place when it comes first.
type deadlines []deadline

type deadline struct {
	at int64
	e  *Entry
}

func (d deadlines) Len() int { return len(d) }

// Less also orders equal times, so that the order does not depend on how the heap was filled.
func (d deadlines) Less(i, j int) bool {
	return d[i].at < d[j].at || d[i].at == d[j].at && d[i].e.ID < d[j].e.ID
}

func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].e.due, d[j].e.due = uint32(i+1), uint32(j+1)
}

// Push takes an *Entry, which stays last until it gets its time.
func (d *deadlines) Push(x any) {
	e := x.(*Entry)
	*d = append(*d, deadline{math.MaxInt64, e})
	e.due = uint32(len(*d))
}

func (d *deadlines) Pop() any {
	n := len(*d) - 1
	e := (*d)[n].e
	e.due, (*d)[n] = 0, deadline{}
	if *d = (*d)[:n]; n < cap(*d)/4 && cap(*d) > 64 {
		*d = slices.Clone(*d)
	}
	return e
}

// add has the entry come first at a time, unless it does so earlier.
func (d *deadlines) add(e *Entry, at int64) {
	if e.due == 0 {
		d.Push(e)
	}
	if x := &(*d)[e.due-1]; at < x.at {
		x.at = at
		heap.Fix(d, int(e.due-1))
	}
}

func (d *deadlines) remove(e *Entry) {
	if e.due != 0 {
		heap.Remove(d, int(e.due-1))
	}
}

// Schedule has EachExpired find the entry at its deadline, whatever its callback has returned for it. A new
// owner needs that.
func (t *Table) Schedule(e *Entry) {
	if at, ok := e.Ends(); ok {
		t.deadlines.add(e, at)
	}
}

// maxPostponed bounds the entries that one EachExpired finds to have been used since they were scheduled.
const maxPostponed = 4096

// EachExpired calls f for the records that have expired, at most limit of them. f returns when to call it for the
// record again; 0 if it has removed or replaced the record. EachExpired reports whether more may be due.
func (t *Table) EachExpired(now int64, limit int, f func(*Entry) (again int64)) (more bool) {
	for postponed := 0; len(t.deadlines) > 0 && t.deadlines[0].at <= now; {
		if limit == 0 || postponed == maxPostponed {
			return true
		}
		e := heap.Pop(&t.deadlines).(*Entry)
		if at, ok := e.Ends(); !ok || at > now {
			postponed++
			t.Schedule(e)
			continue
		}
		limit--
		if again := f(e); again > 0 && !e.removed && e.due == 0 {
			t.deadlines.add(e, again)
		}
	}
	return false
}
