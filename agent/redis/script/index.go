package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// gopher-lua keeps every positive integer key in a table's array, and fills that up to the key. Lua keeps
// sparse ones in the hash part, where they cost nothing and do not count for the length. So do the functions in
// this file, through which scripts reach all keys but constant strings.

// arrayIndex returns a key as a positive integer, or 0.
func arrayIndex(key lua.LValue) int {
	if n, _ := key.(lua.LNumber); n >= 1 && n <= math.MaxInt32 && n == lua.LNumber(int(n)) {
		return int(n)
	}
	return 0
}

// table returns an empty table with room for some items.
func (m *machine) table(items int) *lua.LTable {
	m.charge(tableSize + slotSize*items)
	return m.CreateTable(max(items, 1), 1) // with 0, the first entry makes room for 32
}

// get is rawget.
func get(t *lua.LTable, key lua.LValue) lua.LValue {
	if i := arrayIndex(key); i > 0 && i <= arrayLength(t) {
		return t.RawGetInt(i)
	}
	return t.RawGetH(key)
}

// set is rawset.
func (m *machine) set(t *lua.LTable, key, value lua.LValue) {
	if get(t, key) == lua.LNil {
		if value == lua.LNil && key != lua.LNil {
			return
		}
		m.charge(entrySize)
	}
	if arrayIndex(key) > arrayLength(t)+1 {
		t.RawSetH(key, value)
		return
	}
	m.RawSet(t, key, value)
	m.extendArray(t)
}

// extendArray moves the keys that follow the array into it.
func (m *machine) extendArray(t *lua.LTable) {
	for len(*hashOf(t)) > 0 {
		next := lua.LNumber(arrayLength(t) + 1)
		v := t.RawGetH(next)
		if v == lua.LNil {
			return
		}
		m.charge(slotSize)
		t.RawSetH(next, lua.LNil)
		t.RawSet(next, v)
	}
}

// index is the expression object[key].
func (m *machine) index(object, key lua.LValue) lua.LValue {
	for range lua.MaxTableGetLoop {
		t, ok := object.(*lua.LTable)
		if !ok {
			return m.GetTable(object, key)
		}
		v := get(t, key)
		if v != lua.LNil {
			return v
		}
		switch object = m.GetMetaField(t, "__index"); object.Type() {
		case lua.LTNil:
			return lua.LNil
		case lua.LTFunction:
			return m.call(object, t, key)
		}
	}
	m.fail("loop in gettable")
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
		if object = m.GetMetaField(t, "__newindex"); object == lua.LNil || get(t, key) != lua.LNil {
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

const errReadOnly = "Attempt to modify a readonly table"

// writable raises an error for the tables that outlive a script.
func (m *machine) writable(t *lua.LTable) *lua.LTable {
	if m.shared[t] {
		m.fail(errReadOnly)
	}
	return t
}
