package script

import (
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// The operators are functions that rewritten scripts call. No identifier can hide their names.
const (
	opConcat  = "(concat)"
	opSet     = "(set)"
	opTable   = "(table)"
	opKey     = "(key)" // of a table constructor
	opClosure = "(closure)"
	opNumber  = "(for)"    // Lua accepts strings as the bounds of a loop
	opReturn  = "(return)" // prevents a tail call: gopher-lua allocates a line of traceback for each
)

var operators = functions{
	opConcat: concat,
	opSet:    setField,
	opNumber: func(m *machine) int { return m.results(lua.LNumber(m.number(1))) },
	opReturn: func(m *machine) int { return m.GetTop() },
	opTable: func(m *machine) int {
		if m.GetTop() == 0 {
			return m.results(m.table())
		}
		m.charge(literalSize + entrySize*m.integer(2) + slotSize*arrayLength(m.CheckTable(1)))
		return m.results(m.Get(1))
	},
	opKey: func(m *machine) int {
		m.charge(slotSize * arrayIndex(m.Get(1)))
		return m.results(m.Get(1))
	},
	opClosure: func(m *machine) int {
		m.charge(entrySize * (1 + len(m.CheckFunction(1).Upvalues)))
		return 1
	},
}

// concat joins its arguments from right to left.
func concat(m *machine) int {
	right := m.Get(-1)
	for i := m.GetTop() - 1; i > 0; i-- {
		left := m.Get(i)
		if !lua.LVCanConvToString(left) || !lua.LVCanConvToString(right) {
			right = concatObjects(m, left, right)
			continue
		}
		last := i
		for i > 1 && lua.LVCanConvToString(m.Get(i-1)) {
			i--
		}
		var b strings.Builder
		for j := i; j <= last; j++ {
			m.write(&b, m.text(j))
		}
		m.write(&b, asText(right))
		right = lua.LString(b.String())
	}
	return m.results(right)
}

func concatObjects(m *machine, left, right lua.LValue) lua.LValue {
	for _, v := range []lua.LValue{left, right} {
		if f := m.GetMetaField(v, "__concat"); f != lua.LNil {
			return m.call(f, left, right)
		}
	}
	if lua.LVCanConvToString(left) {
		left = right
	}
	m.RaiseError("attempt to concatenate a %s value", left.Type())
	return nil
}

// setField is the assignment object[key] = value.
func setField(m *machine) int {
	object, key, value := m.Get(1), m.Get(2), m.Get(3)
	for range lua.MaxTableGetLoop {
		t, ok := object.(*lua.LTable)
		if !ok {
			m.RaiseError("attempt to index a %s value", object.Type())
		}
		if object = m.GetMetaField(t, "__newindex"); object == lua.LNil || t.RawGet(key) != lua.LNil {
			m.set(m.writable(t), key, value)
			return 0
		}
		if object.Type() == lua.LTFunction {
			m.call(object, t, key, value)
			return 0
		}
	}
	return m.fail("loop in settable")
}

// arrayIndex returns a key's index in the array part of a table, or 0.
func arrayIndex(key lua.LValue) int {
	n, _ := key.(lua.LNumber)
	if n >= 1 && n < lua.LNumber(lua.MaxArrayIndex) && float64(n) == math.Trunc(float64(n)) {
		return int(n)
	}
	return 0
}

// table returns an empty table.
func (m *machine) table() *lua.LTable {
	m.charge(tableSize)
	return m.CreateTable(1, 1) // with 0, the first entry makes room for 32
}

// set is rawset.
func (m *machine) set(t *lua.LTable, key, value lua.LValue) {
	if t.RawGet(key) == lua.LNil {
		if value == lua.LNil && key != lua.LNil {
			return
		}
		m.charge(entrySize + slotSize*max(arrayIndex(key)-arrayLength(t)-1, 0))
	}
	m.RawSet(t, key, value)
}

const errReadOnly = "Attempt to modify a readonly table"

// writable raises an error for the tables that outlive a script.
func (m *machine) writable(t *lua.LTable) *lua.LTable {
	if m.shared[t] {
		m.fail(errReadOnly)
	}
	return t
}
