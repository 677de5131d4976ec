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
	opGet     = "(get)"
	opModulo  = "(modulo)"
	opArg     = "(arg)"
	opClosure = "(closure)"
	opNumber  = "(for)"    // Lua accepts strings as the bounds of a loop
	opReturn  = "(return)" // prevents a tail call: gopher-lua allocates a line of traceback for each
)

var operators = functions{
	opConcat: concat,
	opSet:    setField,
	opNumber: func(m *machine) int { return m.results(lua.LNumber(m.number(1))) },
	opReturn: func(m *machine) int { return m.GetTop() },
	opTable:  func(m *machine) int { return constructor{}.take(m) },
	opGet:    func(m *machine) int { return m.results(m.index(m.Get(1), m.Get(2))) },
	opModulo: moduloOf,
	opArg: func(m *machine) int {
		t := m.table(m.GetTop())
		for i := range m.GetTop() {
			t.RawSetInt(i+1, m.Get(i+1))
		}
		m.set(t, lua.LString("n"), lua.LNumber(m.GetTop()))
		return m.results(t)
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
	if f := m.metamethod("__concat", left, right); f != lua.LNil {
		return m.call(f, left, right)
	}
	if lua.LVCanConvToString(left) {
		left = right
	}
	m.RaiseError("attempt to concatenate a %s value", left.Type())
	return nil
}

// metamethod returns the function that one of two operands has for an operator, or nil.
func (m *machine) metamethod(name string, left, right lua.LValue) lua.LValue {
	if f := m.GetMetaField(left, name); f != lua.LNil {
		return f
	}
	return m.GetMetaField(right, name)
}

// moduloOf is the operator %. gopher-lua takes the exact remainder, so that 1 % 0.1 is nearly 0.1.
func moduloOf(m *machine) int {
	if left, right := m.Get(1), m.Get(2); left.Type() == lua.LTTable || right.Type() == lua.LTTable {
		if f := m.metamethod("__mod", left, right); f != lua.LNil {
			return m.results(m.call(f, left, right))
		}
	}
	a, b := m.operand(1), m.operand(2)
	return m.results(lua.LNumber(a - float64(math.Floor(a/b)*b))) // the conversion prevents a fused operation
}
