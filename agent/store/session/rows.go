package session

import "slices"

// row is the number of an entry in its table, from 1; 0: none. The index, the lists by last use and the deadlines
// have rows instead of pointers, each of which would cost the garbage collector a cache miss.
type row uint32

const rowsPerPage = 256

// rows finds entries by their numbers.
type rows struct {
	pages []*page // nil: that page has no entry
	open  []int   // the pages that are not full
}

type page struct {
	entries [rowsPerPage]*Entry
	used    int
	next    int // All places before it are in use.
}

// at returns the entry of a row, or nil for 0.
func (r *rows) at(n row) *Entry {
	if n == 0 {
		return nil
	}
	return r.pages[(n-1)/rowsPerPage].entries[(n-1)%rowsPerPage]
}

// add gives an entry its row.
func (r *rows) add(e *Entry) {
	if len(r.open) == 0 {
		r.open, r.pages = append(r.open, len(r.pages)), append(r.pages, nil)
	}
	i := r.open[len(r.open)-1]
	if r.pages[i] == nil {
		r.pages[i] = new(page)
	}
	p := r.pages[i]
	p.next += slices.Index(p.entries[p.next:], nil)
	p.entries[p.next], e.row = e, row(i*rowsPerPage+p.next+1)
	if p.used++; p.used == rowsPerPage {
		r.open = r.open[:len(r.open)-1]
	}
}

func (r *rows) remove(e *Entry) {
	i, place := int((e.row-1)/rowsPerPage), int((e.row-1)%rowsPerPage)
	p := r.pages[i]
	if p.used == rowsPerPage {
		r.open = append(r.open, i)
	}
	p.entries[place], p.next, e.row = nil, min(p.next, place), 0
	if p.used--; p.used == 0 {
		r.pages[i] = nil
	}
}
