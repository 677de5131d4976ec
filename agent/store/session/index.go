package session

// index finds a slot's entries by id. It is a hash table with linear probing: an entry is in
// the first free cell from its hash on. Unlike a Go map it lets the processor load memory for
// many look-ups at the same time (Table.Find).
type index struct {
	cells []cell // a power of two, at most three quarters used
	n     int
	order order
}

type cell struct {
	hash uint32
	row  row // 0: the cell is free
}

const fewestCells = 8

func (x *index) mask() uint32 { return uint32(len(x.cells) - 1) }

func (x *index) get(rows *rows, hash uint32, id ID) *Entry {
	if x.n == 0 {
		return nil
	}
	for i := hash & x.mask(); ; i = (i + 1) & x.mask() {
		c := &x.cells[i]
		if c.row == 0 || c.hash == hash && rows.at(c.row).ID == id {
			return rows.at(c.row)
		}
	}
}

// guess returns the first row with a hash. It is almost always the right one.
func (x *index) guess(hash uint32) row {
	if x.n == 0 {
		return 0
	}
	for i := hash & x.mask(); ; i = (i + 1) & x.mask() {
		if c := &x.cells[i]; c.row == 0 || c.hash == hash {
			return c.row
		}
	}
}

// add adds an entry. Its id must not be in the index.
func (x *index) add(hash uint32, n row) {
	if 4*(x.n+1) > 3*len(x.cells) {
		x.resize(max(fewestCells, 2*len(x.cells)))
	}
	x.n++
	x.place(cell{hash, n})
}

func (x *index) place(c cell) {
	i := c.hash & x.mask()
	for x.cells[i].row != 0 {
		i = (i + 1) & x.mask()
	}
	x.cells[i] = c
}

func (x *index) resize(n int) {
	old := x.cells
	x.cells = make([]cell, n)
	for _, c := range old {
		if c.row != 0 {
			x.place(c)
		}
	}
}

// remove removes an entry. It must be in the index.
func (x *index) remove(hash uint32, n row) {
	i := hash & x.mask()
	for x.cells[i].row != n {
		i = (i + 1) & x.mask()
	}
	// A look-up ends at a free cell, so the entries that follow move up as far as possible.
	for j := i; ; {
		j = (j + 1) & x.mask()
		c := x.cells[j]
		if c.row == 0 {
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
		if c.row != 0 && !yield(c) {
			return
		}
	}
}
