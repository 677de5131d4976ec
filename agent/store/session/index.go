package session

// index finds a slot's entries by id. It is a hash table with linear probing: an entry is in
// the first free cell from its hash on. Unlike a Go map it lets the processor load memory for
// many look-ups at the same time (Table.Find).
type index struct {
	cells []cell // a power of two, at most three quarters used
	n     int
}

type cell struct {
	hash uint64
	e    *Entry // nil: the cell is free
}

const fewestCells = 8

func (x *index) mask() uint64 { return uint64(len(x.cells) - 1) }

func (x *index) get(hash uint64, id ID) *Entry {
	if x.n == 0 {
		return nil
	}
	for i := hash & x.mask(); ; i = (i + 1) & x.mask() {
		c := &x.cells[i]
		if c.e == nil || c.hash == hash && c.e.ID == id {
			return c.e
		}
	}
}

// guess returns the first entry with a hash. It is almost always the right one: the hash has
// 64 bits.
func (x *index) guess(hash uint64) *Entry {
	if x.n == 0 {
		return nil
	}
	for i := hash & x.mask(); ; i = (i + 1) & x.mask() {
		if c := &x.cells[i]; c.e == nil || c.hash == hash {
			return c.e
		}
	}
}

// add adds an entry. Its id must not be in the index.
func (x *index) add(hash uint64, e *Entry) {
	if 4*(x.n+1) > 3*len(x.cells) {
		x.resize(max(fewestCells, 2*len(x.cells)))
	}
	x.n++
	x.place(cell{hash, e})
}

func (x *index) place(c cell) {
	i := c.hash & x.mask()
	for x.cells[i].e != nil {
		i = (i + 1) & x.mask()
	}
	x.cells[i] = c
}

func (x *index) resize(n int) {
	old := x.cells
	x.cells = make([]cell, n)
	for _, c := range old {
		if c.e != nil {
			x.place(c)
		}
	}
}

// remove removes an entry. It must be in the index.
func (x *index) remove(hash uint64, e *Entry) {
	i := hash & x.mask()
	for x.cells[i].e != e {
		i = (i + 1) & x.mask()
	}
	// A look-up ends at a free cell, so the entries that follow move up as far as possible.
	for j := i; ; {
		j = (j + 1) & x.mask()
		c := x.cells[j]
		if c.e == nil {
			break
		}
		if (j-c.hash)&x.mask() >= (j-i)&x.mask() {
			x.cells[i], i = c, j
		}
	}
	x.cells[i] = cell{}
	switch x.n--; {
	case x.n == 0:
		x.cells = nil
	case len(x.cells) > fewestCells && 8*x.n < len(x.cells):
		x.resize(len(x.cells) / 2)
	}
}

// all yields the cells that are in use.
func (x *index) all(yield func(cell) bool) {
	for _, c := range x.cells {
		if c.e != nil && !yield(c) {
			return
		}
	}
}
