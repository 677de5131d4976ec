package session

import (
	"cmp"
	"slices"
	"strings"
)

// node is a B+ tree of attributes that counts them. It never changes: a write copies one path, and shares the rest
// with the version before. The zero value is empty.
type node struct {
	items    []item  // a leaf's own, or the first of each child
	children []*node // nil in a leaf
	count    int     // of the items in all leaves
}

// maxNode is the most that a node holds. Small nodes are not joined: empty ones just go.
const maxNode = 32

// item is an attribute with its key in a keyvalue.Order. Names order those with equal keys.
type item struct {
	key  uint64
	attr *Attr
}

func (x item) compare(key uint64, name string) int {
	if x.key != key { // as a rule, so the attribute is not loaded
		return cmp.Compare(x.key, key)
	}
	return strings.Compare(x.attr.Name, name)
}

// treeEdit puts an item in the place of an equal one, or drops that.
type treeEdit struct {
	item
	drop bool
}

// locate returns the number of items that are lower, and reports whether the next one is equal.
func locate(items []item, key uint64, name string) (int, bool) {
	low, high := 0, len(items)
	for low < high {
		middle := (low + high) / 2
		switch order := items[middle].compare(key, name); {
		case order == 0:
			return middle, true
		case order < 0:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

// get returns an attribute, or nil.
func (n *node) get(key uint64, name string) *Attr {
	for {
		i, ok := locate(n.items, key, name)
		switch {
		case ok:
			return n.items[i].attr
		case i == 0 || n.children == nil:
			return nil
		}
		n = n.children[i-1]
	}
}

// index returns the number of items that are lower.
func (n *node) index(key uint64, name string) (lower int) {
	for {
		i, _ := locate(n.items, key, name)
		if i == 0 || n.children == nil {
			return lower + i
		}
		for _, child := range n.children[:i-1] {
			lower += child.count
		}
		n = n.children[i-1]
	}
}

// ascend yields the items after the first few. It reports whether yield has accepted all.
func (n *node) ascend(skip int, yield func(item) bool) bool {
	if n.children == nil {
		return !slices.ContainsFunc(n.items[min(skip, n.count):], func(x item) bool { return !yield(x) })
	}
	for _, child := range n.children {
		if skip < child.count && !child.ascend(skip, yield) {
			return false
		}
		skip = max(skip-child.count, 0)
	}
	return true
}

// descend is ascend from the other end.
func (n *node) descend(skip int, yield func(item) bool) bool {
	if n.children == nil {
		for i := n.count - skip - 1; i >= 0; i-- {
			if !yield(n.items[i]) {
				return false
			}
		}
	}
	for _, child := range slices.Backward(n.children) {
		if skip < child.count && !child.descend(skip, yield) {
			return false
		}
		skip = max(skip-child.count, 0)
	}
	return true
}

// with returns the tree after some edits, which are sorted.
func (n *node) with(edits []treeEdit) node {
	if len(edits) == 0 {
		return *n
	}
	root := n.edited(edits)
	for len(root.items) > maxNode {
		parent := node{count: root.count}
		parent.adopt(root)
		root = parent
	}
	for len(root.children) == 1 {
		root = *root.children[0]
	}
	if root.count == 0 {
		return node{}
	}
	return root
}

// edited returns a changed copy of the node, which may be empty or too large.
func (n *node) edited(edits []treeEdit) node {
	if n.children == nil {
		return n.editedLeaf(edits)
	}
	out := node{make([]item, 0, len(n.items)), make([]*node, 0, len(n.items)), n.count}
	done := 0 // children
	for len(edits) > 0 {
		i, ok := locate(n.items, edits[0].key, edits[0].attr.Name)
		if !ok && i > 0 {
			i--
		}
		share := 1
		for share < len(edits) && (i+1 == len(n.items) || edits[share].compare(n.items[i+1].key, n.items[i+1].attr.Name) < 0) {
			share++
		}
		child := n.children[i].edited(edits[:share])
		out.items, out.children = append(out.items, n.items[done:i]...), append(out.children, n.children[done:i]...)
		out.count += child.count - n.children[i].count
		out.adopt(child)
		edits, done = edits[share:], i+1
	}
	return node{append(out.items, n.items[done:]...), append(out.children, n.children[done:]...), out.count}
}

func (n *node) editedLeaf(edits []treeEdit) node {
	out, rest := make([]item, 0, len(n.items)+len(edits)), n.items
	for _, e := range edits {
		i, ok := locate(rest, e.key, e.attr.Name)
		if out, rest = append(out, rest[:i]...), rest[i:]; ok {
			rest = rest[1:]
		}
		if !e.drop {
			out = append(out, e.item)
		}
	}
	out = append(out, rest...)
	return node{items: out, count: len(out)}
}

// adopt appends a child, in as many equal parts as it needs.
func (n *node) adopt(child node) {
	size := len(child.items)
	parts := (size + maxNode - 1) / maxNode
	for i := range parts {
		part := child
		if parts > 1 {
			part = child.part(i*(size/parts)+min(i, size%parts), (i+1)*(size/parts)+min(i+1, size%parts))
		}
		n.items, n.children = append(n.items, part.items[0]), append(n.children, &part)
	}
}

// part returns a copy of some of the node's items. A shared array would keep replaced attributes in memory.
func (n *node) part(from, to int) node {
	part := node{items: slices.Clone(n.items[from:to]), count: to - from}
	if n.children != nil {
		part.children, part.count = slices.Clone(n.children[from:to]), 0
		for _, child := range part.children {
			part.count += child.count
		}
	}
	return part
}
