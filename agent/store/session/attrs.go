package session

import (
	"slices"
	"strings"
)

// Attrs are the attributes of a record, removed ones included, sorted by name. They never change:
// a write copies one path of a B+ tree, and shares the rest with the version before.
type Attrs struct {
	one  *Attr // if there is exactly one, and it is not removed, as in most keys
	many *attrTree
}

type attrTree struct {
	root attrNode
	attrTotals
	newest  uint64  // the highest stamp that the tree has had
	removed []*Attr // those in the tree that are Dead, by name
}

type attrTotals struct {
	count int
	size  int // of those that are not removed
	sum   uint64
}

// attrNode is a leaf with attributes, or has children and the first attribute of each.
type attrNode struct {
	attrs    []*Attr
	children []*attrNode
}

// maxNode is the most that a node holds. Small nodes are not joined: empty ones just go.
const maxNode = 64

// NewAttrs returns the attributes of a list that is sorted by name.
func NewAttrs(sorted ...*Attr) Attrs { return Attrs{}.with(sorted, true) }

// Len returns the number of attributes.
func (s Attrs) Len() int { return s.totals().count }

// All yields the attributes in order.
func (s Attrs) All(yield func(*Attr) bool) {
	if s.one != nil {
		yield(s.one)
	} else if s.many != nil {
		s.many.root.all(yield)
	}
}

// List returns the attributes in order. The caller must not change the list.
func (s Attrs) List() []*Attr {
	if s.many != nil && s.many.root.children == nil {
		return slices.Clip(s.many.root.attrs)
	}
	return slices.AppendSeq(make([]*Attr, 0, s.Len()), s.All)
}

func (s Attrs) totals() (t attrTotals) {
	if s.many != nil {
		return s.many.attrTotals
	}
	t.add(s.one, +1)
	return t
}

// add counts an attribute, or takes it out with -1. It ignores nil.
func (t *attrTotals) add(a *Attr, by int) {
	if a == nil {
		return
	}
	t.count += by
	t.sum += uint64(by) * a.sum
	if !a.Dead {
		t.size += by * a.size()
	}
}

// newest returns a time that no attribute's stamp exceeds.
func (s Attrs) newest() uint64 {
	switch {
	case s.many != nil:
		return s.many.newest
	case s.one != nil:
		return s.one.Stamp.HLC
	}
	return 0
}

// living returns the number of attributes that are not removed.
func (s Attrs) living() int { return s.Len() - len(s.removed()) }

func (s Attrs) removed() []*Attr {
	if s.many == nil {
		return nil
	}
	return s.many.removed
}

// get returns the attribute of a name, also a removed one, or nil.
func (s Attrs) get(name string) *Attr {
	if s.many == nil {
		if s.one != nil && s.one.Name == name {
			return s.one
		}
		return nil
	}
	for n := &s.many.root; ; {
		i, ok := find(n.attrs, name)
		switch {
		case ok:
			return n.attrs[i]
		case i == 0 || n.children == nil:
			return nil
		}
		n = n.children[i-1]
	}
}

// with returns s with the attributes of set, which is sorted by name, in place of their namesakes.
// Removed ones stay only with keepRemoved.
func (s Attrs) with(set []*Attr, keepRemoved bool) Attrs {
	if len(set) == 1 && !set[0].Dead && s.many == nil && (s.one == nil || s.one.Name == set[0].Name) {
		return Attrs{one: set[0]}
	}
	if len(set) == 0 {
		return s
	}
	t := &attrTree{attrTotals: s.totals(), newest: s.newest()}
	if s.many != nil {
		*t = *s.many
	} else if s.one != nil {
		t.root.attrs = []*Attr{s.one}
	}
	keep := func(a *Attr) bool { return !a.Dead || keepRemoved }
	removals := false
	for _, a := range set {
		old := s.get(a.Name)
		t.add(old, -1)
		t.newest = max(t.newest, a.Stamp.HLC)
		if keep(a) {
			t.add(a, +1)
		}
		removals = removals || a.Dead || old != nil && old.Dead
	}
	if removals {
		t.removed = replace(t.removed, set, func(a *Attr) bool { return a.Dead && keepRemoved })
	}
	for t.root = t.root.with(set, keep); len(t.root.attrs) > maxNode; {
		var parent attrNode
		parent.adopt(t.root)
		t.root = parent
	}
	for len(t.root.children) == 1 {
		t.root = *t.root.children[0]
	}
	switch {
	case t.count == 0:
		return Attrs{}
	case t.count == 1 && len(t.removed) == 0:
		return Attrs{one: t.root.attrs[0]}
	}
	return Attrs{many: t}
}

// forget returns s without the removed attributes that are older than a stamp.
func (s Attrs) forget(before Stamp) Attrs {
	var old []*Attr
	for _, a := range s.removed() {
		if a.Stamp.Compare(before) < 0 {
			old = append(old, a)
		}
	}
	return s.with(old, false)
}

// with returns a changed copy of the node, which may be empty or too large.
func (n *attrNode) with(set []*Attr, keep func(*Attr) bool) attrNode {
	if n.children == nil {
		return attrNode{attrs: replace(n.attrs, set, keep)}
	}
	out := attrNode{make([]*Attr, 0, len(n.attrs)), make([]*attrNode, 0, len(n.attrs))}
	done := 0 // children
	for len(set) > 0 {
		i, ok := find(n.attrs, set[0].Name)
		if !ok && i > 0 {
			i--
		}
		share := len(set)
		if i+1 < len(n.attrs) {
			share, _ = find(set, n.attrs[i+1].Name)
		}
		out.attrs, out.children = append(out.attrs, n.attrs[done:i]...), append(out.children, n.children[done:i]...)
		out.adopt(n.children[i].with(set[:share], keep))
		set, done = set[share:], i+1
	}
	return attrNode{append(out.attrs, n.attrs[done:]...), append(out.children, n.children[done:]...)}
}

// adopt appends a child, in as many equal parts as it needs.
func (n *attrNode) adopt(child attrNode) {
	size := len(child.attrs)
	parts := (size + maxNode - 1) / maxNode
	for i := range parts {
		part := child
		if parts > 1 { // copies, since a shared array would keep replaced attributes in memory
			from, to := i*(size/parts)+min(i, size%parts), (i+1)*(size/parts)+min(i+1, size%parts)
			part.attrs = slices.Clone(child.attrs[from:to])
			if child.children != nil {
				part.children = slices.Clone(child.children[from:to])
			}
		}
		n.attrs, n.children = append(n.attrs, part.attrs[0]), append(n.children, &part)
	}
}

func (n *attrNode) all(yield func(*Attr) bool) bool {
	for i, a := range n.attrs {
		if n.children == nil && !yield(a) || n.children != nil && !n.children[i].all(yield) {
			return false
		}
	}
	return true
}

// replace returns a list without the names in set, and with those of set that are to be kept.
// All three are sorted by name.
func replace(list, set []*Attr, keep func(*Attr) bool) []*Attr {
	out := make([]*Attr, 0, len(list)+1)
	for _, a := range set {
		i, ok := find(list, a.Name)
		out, list = append(out, list[:i]...), list[i:]
		if ok {
			list = list[1:]
		}
		if keep(a) {
			out = append(out, a)
		}
	}
	return append(out, list...)
}

func find(attrs []*Attr, name string) (int, bool) {
	return slices.BinarySearchFunc(attrs, name, func(a *Attr, n string) int { return strings.Compare(a.Name, n) })
}
