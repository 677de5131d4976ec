package script

import (
	"math"
	"math/bits"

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
	i := arrayIndex(key)
	if get(t, key) == lua.LNil {
		if value == lua.LNil && key != lua.LNil {
			return
		}
		if m.charge(entrySize); i > arrayLength(t)+1 {
			m.makeRoom(t, i)
		}
	}
	if i > arrayLength(t)+1 {
		t.RawSetH(key, value)
		return
	}
	m.RawSet(t, key, value)
	m.extendArray(t, 0)
}

// makeRoom extends the array up to a new key if Lua would: if it has room for that, or if the hash part is full and
// a larger array would be more than half used.
func (m *machine) makeRoom(t *lua.LTable, key int) {
	array := arrayOf(t)
	if hashed := len(*hashOf(t)); key > cap(*array) && hashed&(hashed-1) == 0 {
		if size, last := m.denseSize(t, key); size > cap(*array) {
			m.charge(slotSize * size)
			*array = append(make([]lua.LValue, 0, size), *array...)
			m.extendArray(t, last)
		}
	}
	if key <= cap(*array) {
		m.extendArray(t, key)
	}
}

// denseSize returns the largest power of two of which a table with one more key uses more than half, and the last
// key up to that.
func (m *machine) denseSize(t *lua.LTable, added int) (size, last int) {
	var counts, highest [32]int // by the power of two that the keys need
	count := func(key int) {
		power := bits.Len(uint(key - 1))
		counts[power], highest[power] = counts[power]+1, max(highest[power], key)
	}
	count(added)
	for i, v := range *arrayOf(t) {
		if v != lua.LNil {
			count(i + 1)
		}
	}
	for key := range *hashOf(t) {
		if i := arrayIndex(key); i > 0 {
			count(i)
		}
	}
	m.budget.steps -= (arrayLength(t) + len(*hashOf(t))) / 8
	used := 0
	for power, n := range counts[:30] {
		if used += n; n > 0 && 2*used > 1<<power {
			size, last = 1<<power, highest[power]
		}
	}
	return size, last
}

// extendArray gives the array at least some length, and moves into it the keys up to that, and those that follow.
func (m *machine) extendArray(t *lua.LTable, length int) {
	for array := arrayOf(t); len(*array) < length || len(*hashOf(t)) > 0; {
		next := lua.LNumber(len(*array) + 1)
		v := t.RawGetH(next)
		if v != lua.LNil {
			t.RawSetH(next, lua.LNil)
		} else if len(*array) >= length {
			return
		}
		m.charge(slotSize)
		*array = append(*array, v)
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
