package session

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// Attrs are the attributes of a record, removed ones included. They never change.
type Attrs struct {
	one  *Attr // if there is exactly one, and it is not removed, as in most keys
	many *attrTrees
}

type attrTrees struct {
	living node // by name
	attrTotals
	newest    uint64 // the highest stamp that there has been
	lastPlace uint32 // the same of Attr.Place

	// These are nil if there is none.
	removed *node // by name
	byScore *node // the living ones again; see indexed
	byHash  *hashIndex
}

type attrTotals struct {
	count int
	size  int // of those that are not removed
	sum   uint64
}

// NewAttrs returns the attributes of a list that is sorted by name.
func NewAttrs(sorted ...*Attr) Attrs { return Attrs{}.with(sorted, true) }

// Len returns the number of attributes.
func (s Attrs) Len() int { return s.totals().count }

// All yields the attributes by name.
func (s Attrs) All(yield func(*Attr) bool) {
	if s.many == nil {
		if s.one != nil {
			yield(s.one)
		}
		return
	}
	removed := s.removed()
	more := s.many.living.ascend(0, func(x item) bool {
		for ; len(removed) > 0 && removed[0].Name < x.attr.Name; removed = removed[1:] {
			if !yield(removed[0]) {
				return false
			}
		}
		return yield(x.attr)
	})
	for i := 0; more && i < len(removed); i++ {
		more = yield(removed[i])
	}
}

// List returns the attributes by name.
func (s Attrs) List() []*Attr { return slices.AppendSeq(make([]*Attr, 0, s.Len()), s.All) }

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
func (s Attrs) living() int {
	if s.many != nil {
		return s.many.living.count
	}
	return s.Len()
}

func (s Attrs) countRemoved() int { return s.Len() - s.living() }

// removed returns the removed attributes by name.
func (s Attrs) removed() (list []*Attr) {
	if s.many != nil && s.many.removed != nil {
		list = make([]*Attr, 0, s.many.removed.count)
		s.many.removed.ascend(0, func(x item) bool {
			list = append(list, x.attr)
			return true
		})
	}
	return list
}

// get returns the attribute of a name, also a removed one, or nil.
func (s Attrs) get(name string) *Attr {
	if s.many == nil {
		if s.one != nil && s.one.Name == name {
			return s.one
		}
		return nil
	}
	key := keyvalue.ByName.Key(name, nil)
	a := s.many.living.get(key, name)
	if a == nil && s.many.removed != nil {
		return s.many.removed.get(key, name)
	}
	return a
}

// trees returns a copy of the trees that may be changed.
func (s Attrs) trees() *attrTrees {
	if s.many != nil {
		return new(*s.many)
	}
	t := &attrTrees{attrTotals: s.totals(), newest: s.newest(), lastPlace: s.lastPlace()}
	if s.one != nil {
		t.living = node{items: []item{itemOf(keyvalue.ByName, s.one)}, count: 1}
	}
	return t
}

func itemOf(o keyvalue.Order, a *Attr) item { return item{o.Key(a.Name, a.Value), a} }

// with returns s with the attributes of set, which is sorted by name, in place of their namesakes.
// Removed ones stay only with keepRemoved.
func (s Attrs) with(set []*Attr, keepRemoved bool) Attrs {
	if len(set) == 1 && !set[0].Dead && s.many == nil && (s.one == nil || s.one.Name == set[0].Name) {
		return Attrs{one: set[0]}
	}
	if len(set) == 0 {
		return s
	}
	t := s.trees()
	var room [4][2]treeEdit
	living, removed, byScore, byHash := room[0][:0], room[1][:0], room[2][:0], room[3][:0]
	replaced := 0 // bytes
	for _, a := range set {
		old, x := s.get(a.Name), itemOf(keyvalue.ByName, a)
		t.add(old, -1)
		t.newest, t.lastPlace = max(t.newest, a.Stamp.HLC), max(t.lastPlace, a.Place)
		if !a.Dead || keepRemoved {
			t.add(a, +1)
		}
		if keep := a.Dead && keepRemoved; keep || old != nil && old.Dead {
			removed, old = append(removed, treeEdit{x, !keep}), ifLiving(old)
		}
		if old != nil || !a.Dead {
			living = append(living, treeEdit{x, a.Dead})
		}
		if t.byScore != nil {
			byScore = appendEdits(byScore, keyvalue.ByScore, old, ifLiving(a))
		}
		if t.byHash != nil {
			byHash = appendEdits(byHash, keyvalue.ByHash, old, ifLiving(a))
			if old != nil {
				replaced += old.size()
			}
		}
	}
	t.living, t.removed = t.living.with(living), t.removed.orNil(removed)
	t.byScore, t.byHash = t.byScore.orNil(sortEdits(byScore)), t.byHash.with(byHash, replaced)
	if t.living.count == 0 {
		t.byHash = nil
	}
	switch {
	case t.count == 0:
		return Attrs{}
	case t.count == 1 && t.removed == nil:
		return Attrs{one: t.living.items[0].attr}
	}
	return Attrs{many: t}
}

func ifLiving(a *Attr) *Attr {
	if a == nil || a.Dead {
		return nil
	}
	return a
}

// orNil is with for a tree that is nil while it is empty.
func (n *node) orNil(edits []treeEdit) *node {
	if len(edits) == 0 {
		return n
	}
	if n == nil {
		n = &node{}
	}
	if next := n.with(edits); next.count > 0 {
		return &next
	}
	return nil
}

// appendEdits appends what replaces an attribute by another in an order. Either may be nil.
func appendEdits(edits []treeEdit, o keyvalue.Order, old, next *Attr) []treeEdit {
	var x item
	if next != nil {
		x = itemOf(o, next)
		edits = append(edits, treeEdit{item: x})
	}
	if old != nil {
		if was := itemOf(o, old); next == nil || was.key != x.key {
			edits = append(edits, treeEdit{was, true})
		}
	}
	return edits
}

func sortEdits(edits []treeEdit) []treeEdit {
	slices.SortFunc(edits, func(a, b treeEdit) int { return a.compare(b.key, b.attr.Name) })
	return edits
}

// indexed returns s with the trees that commands need for a key of some type. Later versions keep them up to date.
// Replicas have them too, since to build one takes as long as to sort the key.
func (s Attrs) indexed(t keyvalue.Type) Attrs {
	if s.many == nil || s.many.living.count == 0 {
		return s
	}
	if t == keyvalue.SortedSet && s.many.byScore == nil {
		s.many = s.trees()
		s.many.byScore = s.tree(keyvalue.ByScore)
	}
	if t != "" && !t.IsOneField() && s.living() > keyvalue.MaxSmall && s.many.byHash == nil {
		s.many = s.trees()
		s.many.byHash = newHashIndex(s.tree(keyvalue.ByHash))
	}
	return s
}

// tree returns the living attributes in an order. It sorts them if they are not indexed so.
func (s Attrs) tree(o keyvalue.Order) *node {
	switch t := s.many; {
	case t == nil:
	case o == keyvalue.ByName:
		return &t.living
	case o == keyvalue.ByScore && t.byScore != nil:
		return t.byScore
	case o == keyvalue.ByHash && t.byHash != nil:
		return t.byHash.tree()
	}
	edits := make([]treeEdit, 0, s.living())
	for a := range s.All {
		edits = appendEdits(edits, o, nil, ifLiving(a))
	}
	return new(new(node).with(sortEdits(edits)))
}

// forget returns s without the removed attributes that are older than a stamp.
func (s Attrs) forget(before Stamp) Attrs {
	if s.countRemoved() == 0 {
		return s
	}
	var old []*Attr
	s.many.removed.ascend(0, func(x item) bool {
		if x.attr.Stamp.Compare(before) < 0 {
			old = append(old, x.attr)
		}
		return true
	})
	return s.with(old, false)
}

func find(attrs []*Attr, name string) (int, bool) {
	return slices.BinarySearchFunc(attrs, name, func(a *Attr, n string) int { return strings.Compare(a.Name, n) })
}
