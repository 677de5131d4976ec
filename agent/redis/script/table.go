package script

import (
	"sort"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

var tableFunctions = functions{
	"concat": tableConcat, "insert": tableInsert, "remove": tableRemove, "sort": tableSort, "maxn": tableMaxN,
	"getn":    func(m *machine) int { return m.results(lua.LNumber(m.CheckTable(1).Len())) },
	"setn":    func(m *machine) int { return m.fail("'setn' is obsolete") },
	"foreach": func(m *machine) int { return forEach(m, entries(m.CheckTable(1))) },
	"foreachi": func(m *machine) int {
		t := m.CheckTable(1)
		return forEach(m, func(yield func(key, value lua.LValue) bool) {
			for i, n := 1, t.Len(); i <= n && yield(lua.LNumber(i), t.RawGetInt(i)); i++ {
			}
		})
	},
}

// forEach calls the second argument for some entries, and returns its first result that is not nil.
func forEach(m *machine, all func(func(key, value lua.LValue) bool)) int {
	f := m.CheckFunction(2)
	for key, value := range all {
		m.step()
		if result := m.call(f, key, value); result != lua.LNil {
			return m.results(result)
		}
	}
	return 0
}

// entries iterates over a table in the order of pairs.
func entries(t *lua.LTable) func(func(key, value lua.LValue) bool) {
	return func(yield func(key, value lua.LValue) bool) {
		for key, value := t.Next(lua.LNil); key != lua.LNil && yield(key, value); {
			key, value = t.Next(key)
		}
	}
}

func tableMaxN(m *machine) int {
	var highest lua.LNumber
	for key := range entries(m.CheckTable(1)) {
		n, _ := key.(lua.LNumber)
		highest = max(highest, n)
	}
	return m.results(highest)
}

func tableConcat(m *machine) int {
	t, separator := m.CheckTable(1), m.OptString(2, "")
	var b strings.Builder
	for i, last := m.optional(3, 1), m.optional(4, t.Len()); i <= last; i++ {
		v := get(t, lua.LNumber(i))
		if !lua.LVCanConvToString(v) {
			m.fail("invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		if m.write(&b, asText(v)); i < last {
			m.write(&b, separator)
		}
	}
	return m.results(lua.LString(b.String()))
}

func tableInsert(m *machine) int {
	t := m.writable(m.CheckTable(1))
	at := t.Len() + 1
	if m.GetTop() == 3 {
		at = m.integer(2)
	} else if m.GetTop() != 2 {
		m.fail("wrong number of arguments to 'insert'")
	}
	if at >= 1 && at <= t.Len() {
		m.charge(entrySize)
		t.Insert(at, m.Get(-1))
		m.extendArray(t, 0)
	} else {
		m.set(t, lua.LNumber(at), m.Get(-1))
	}
	return 0
}

func tableRemove(m *machine) int {
	t := m.writable(m.CheckTable(1))
	if at := m.optional(2, t.Len()); at >= 1 && at <= t.Len() {
		return m.results(t.Remove(at))
	}
	return 0
}

func tableSort(m *machine) int {
	t, less := m.writable(m.CheckTable(1)), m.OptFunction(2, nil)
	m.charge(slotSize * t.Len())
	values := make([]lua.LValue, t.Len())
	for i := range values {
		values[i] = t.RawGetInt(i + 1)
	}
	sort.Slice(values, func(i, j int) bool {
		if m.step(); less == nil {
			return m.LessThan(values[i], values[j])
		}
		return lua.LVAsBool(m.call(less, values[i], values[j]))
	})
	for i, v := range values {
		t.RawSetInt(i+1, v)
	}
	return 0
}
