package script

import (
	"slices"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// A table constructor becomes a call of opTable, since gopher-lua's own fills sparse arrays, and goes astray
// after each 50 items. The arguments are a layout and the values of some fields. The layout has a letter for
// each field, and further values are items.
const (
	layoutItem = 'i'
	layoutPair = 'p' // a key and a value
	layoutMore = '+' // the call returns the function that takes the next fields
)

// fieldsPerCall bounds the registers that a constructor needs. A function has 200.
const fieldsPerCall = 8

func (r *rewriter) table(e *ast.TableExpr) ast.Expr {
	if len(e.Fields) == 0 {
		return operate(e, opTable, at(e, &ast.StringExpr{}))
	}
	next, left := identifier(e, opTable), len(e.Fields)
	for fields := range slices.Chunk(e.Fields, fieldsPerCall) {
		layout := at(e, &ast.StringExpr{})
		args := []ast.Expr{layout}
		for _, f := range fields {
			r.each(&f.Key, &f.Value)
			if left--; f.Key != nil {
				layout.Value, args = layout.Value+string(layoutPair), append(args, f.Key, single(f.Value))
			} else if left > 0 {
				layout.Value, args = layout.Value+string(layoutItem), append(args, single(f.Value))
			} else {
				args = append(args, f.Value) // the last one may have several values
			}
		}
		if left > 0 {
			layout.Value += string(layoutMore)
		}
		next = at(e, &ast.FuncCallExpr{Func: next, Args: args, AdjustRet: true})
	}
	return next
}

// constructor has the fields of a table so far.
type constructor struct{ items, pairs []lua.LValue }

// take takes the arguments of one call.
func (c constructor) take(m *machine) int {
	m.charge(slotSize * m.GetTop())
	arg := 2
	for _, kind := range m.CheckString(1) {
		switch kind {
		case layoutItem:
			c.items, arg = append(c.items, m.Get(arg)), arg+1
		case layoutPair:
			c.pairs, arg = append(c.pairs, m.Get(arg), m.Get(arg+1)), arg+2
		case layoutMore:
			m.charge(entrySize)
			return m.results(m.function(c.take))
		}
	}
	t := m.table(len(c.items) + m.GetTop() + 1 - arg)
	array := arrayOf(t)
	for *array = append(*array, c.items...); arg <= m.GetTop(); arg++ {
		*array = append(*array, m.Get(arg))
	}
	items := len(*array)
	for pair := range slices.Chunk(c.pairs, 2) {
		if i := arrayIndex(pair[0]); i == 0 || i > items { // an item wins, as in Lua
			m.set(t, pair[0], pair[1])
		}
	}
	return m.results(t)
}
