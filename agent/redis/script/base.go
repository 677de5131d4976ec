package script

import (
	"fmt"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

var baseFunctions = functions{
	"error": raise, "pcall": pcall, "xpcall": xpcall, "tonumber": tonumber, "unpack": unpack, "setmetatable": setmetatable,
	"assert": func(m *machine) int {
		if lua.LVIsFalse(m.CheckAny(1)) {
			m.fail("%s", m.OptString(2, "assertion failed!"))
		}
		return m.GetTop()
	},
	// Go collects the garbage; the result is the KiB that the script has allocated.
	"collectgarbage": func(m *machine) int {
		return m.results(lua.LNumber((m.budget.limits.memory() - m.budget.memory) >> 10))
	},
	"rawget": func(m *machine) int { return m.results(get(m.CheckTable(1), m.CheckAny(2))) },
	"rawset": func(m *machine) int {
		m.set(m.writable(m.CheckTable(1)), m.CheckAny(2), m.CheckAny(3))
		return m.results(m.Get(1))
	},
	"tostring": func(m *machine) int {
		if f := m.GetMetaField(m.CheckAny(1), "__tostring"); f != lua.LNil {
			return m.results(m.call(f, m.Get(1)))
		}
		return m.results(lua.LString(asText(m.Get(1))))
	},
}

func raise(m *machine) int {
	v := m.Get(1)
	if level := m.optional(2, 1); level > 0 && lua.LVCanConvToString(v) {
		v = lua.LString(fmt.Sprintf("%s:%d: %s", chunkName, m.lineOf(level), asText(v)))
	}
	m.Error(v, 0)
	return 0
}

// try calls the first argument with the others. If it returns no error, the stack has true and the results.
func try(m *machine) lua.LValue {
	m.CheckAny(1)
	m.Insert(lua.LTrue, 1)
	failure := m.protect(m.GetTop() - 2)
	if failure != nil {
		m.charge(len(lua.LVAsString(failure)))
	}
	return failure
}

// pcall returns the text of a command's error instead of its table, as in Redis.
func pcall(m *machine) int {
	failure := try(m)
	if failure == nil {
		return m.GetTop()
	}
	if text, ok := errorText(failure); ok {
		failure = lua.LString(text)
	}
	return m.results(lua.LFalse, failure)
}

func xpcall(m *machine) int {
	handler := m.CheckAny(2)
	m.SetTop(1)
	if failure := try(m); failure != nil {
		return m.results(lua.LFalse, m.call(handler, failure))
	}
	return m.GetTop()
}

func tonumber(m *machine) int {
	if base := m.optional(2, 10); base < 2 || base > 36 {
		m.ArgError(2, "base out of range")
	} else if base != 10 {
		text := strings.Trim(m.text(1), spaces)
		if base == 16 {
			text = strings.TrimPrefix(strings.TrimPrefix(text, "0x"), "0X")
		}
		if n, err := strconv.ParseUint(text, base, 64); err == nil {
			return m.results(lua.LNumber(n))
		}
	} else if f, ok := asNumber(m.CheckAny(1)); ok {
		return m.results(lua.LNumber(f))
	}
	return m.results(lua.LNil)
}

// maxResults is how many values a library function can return in Lua 5.1.
const maxResults = 8000

func unpack(m *machine) int {
	t := m.CheckTable(1)
	first, last := m.optional(2, 1), m.optional(3, t.Len())
	if last-first >= maxResults {
		m.fail("too many results to unpack")
	}
	for i := first; i <= last; i++ {
		m.Push(get(t, lua.LNumber(i)))
	}
	return max(last-first+1, 0)
}

func setmetatable(m *machine) int {
	t := m.writable(m.CheckTable(1))
	m.CheckTypes(2, lua.LTNil, lua.LTTable)
	if m.GetMetaField(t, "__metatable") != lua.LNil {
		m.fail("cannot change a protected metatable")
	}
	t.Metatable = m.Get(2)
	return m.results(t)
}
