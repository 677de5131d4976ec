package session

import (
	"slices"
	"sync/atomic"
)

// hashIndex has the living attributes of a large key in the order keyvalue.ByHash. It never changes.
//
// Only scans need it, and each write would copy a path of its own, since hashes are random. So it collects edits, and
// applies them when there are many, or when a scan asks.
type hashIndex struct {
	applied atomic.Pointer[node] // with all edits; nil until that is needed
	base    *node                // without those of this index and the earlier ones
	edits   []treeEdit
	earlier *hashIndex // nil: none since base
	count   int        // of the edits since base
	bytes   int        // of the attributes that they replace, which stay in memory
}

// Limits of the edits that a hashIndex collects.
const (
	maxHashEdits = 512
	maxHashBytes = 64 << 10
)

func newHashIndex(tree *node) *hashIndex {
	x := &hashIndex{}
	x.applied.Store(tree)
	return x
}

// with returns the index after some edits, which replace attributes of so many bytes. Without edits, x may be nil.
func (x *hashIndex) with(edits []treeEdit, bytes int) *hashIndex {
	if len(edits) == 0 {
		return x
	}
	next := &hashIndex{base: x.applied.Load(), edits: slices.Clone(edits), count: len(edits), bytes: bytes}
	if next.base == nil {
		next.base, next.earlier, next.count, next.bytes = x.base, x, next.count+x.count, next.bytes+x.bytes
	}
	if next.count > maxHashEdits || next.bytes > maxHashBytes {
		return newHashIndex(next.tree())
	}
	return next
}

// tree returns the attributes. Any goroutine may call it.
func (x *hashIndex) tree() *node {
	if n := x.applied.Load(); n != nil {
		return n
	}
	edits := make([]treeEdit, 0, x.count)
	for y := x; y != nil; y = y.earlier {
		edits = append(edits, y.edits...)
	}
	order := func(a, b treeEdit) int { return a.compare(b.key, b.attr.Name) }
	slices.SortStableFunc(edits, order)
	latest := slices.CompactFunc(edits, func(a, b treeEdit) bool { return order(a, b) == 0 })
	n := new(x.base.with(latest))
	x.applied.Store(n)
	return n
}
