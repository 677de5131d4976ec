package session

import (
	"container/heap"
	"math"
	"slices"
)

// deadlines is a heap of the entries that can expire. A use of a session does not move it: the entry gets its
// later place when it comes first.
type deadlines struct {
	rows *rows
	heap []deadline
}

type deadline struct {
	at  int64
	row row
}

func (d *deadlines) Len() int { return len(d.heap) }

// Less also orders equal times, so that the order does not depend on how the heap was filled.
func (d *deadlines) Less(i, j int) bool {
	a, b := d.heap[i], d.heap[j]
	return a.at < b.at || a.at == b.at && a.row < b.row
}

func (d *deadlines) Swap(i, j int) {
	d.heap[i], d.heap[j] = d.heap[j], d.heap[i]
	d.rows.at(d.heap[i].row).due, d.rows.at(d.heap[j].row).due = uint32(i+1), uint32(j+1)
}

// Push takes an *Entry, which stays last until it gets its time.
func (d *deadlines) Push(x any) {
	e := x.(*Entry)
	d.heap = append(d.heap, deadline{math.MaxInt64, e.row})
	e.due = uint32(len(d.heap))
}

func (d *deadlines) Pop() any {
	n := len(d.heap) - 1
	e := d.rows.at(d.heap[n].row)
	if e.due, d.heap = 0, d.heap[:n]; n < cap(d.heap)/4 && cap(d.heap) > 64 {
		d.heap = slices.Clone(d.heap)
	}
	return e
}

// add has the entry come first at a time, unless it does so earlier.
func (d *deadlines) add(e *Entry, at int64) {
	if e.due == 0 {
		d.Push(e)
	}
	if x := &d.heap[e.due-1]; at < x.at {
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
	for postponed := 0; t.deadlines.Len() > 0 && t.deadlines.heap[0].at <= now; {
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
		if again := f(e); again > 0 && !e.Removed() && e.due == 0 {
			t.deadlines.add(e, again)
		}
	}
	return false
}
