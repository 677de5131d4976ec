package script

import (
	"errors"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// This file converts between strings and numbers as Lua 5.1 does. gopher-lua follows Go instead.

const spaces = " \t\n\v\f\r"

func asText(v lua.LValue) string {
	if n, ok := v.(lua.LNumber); ok {
		return resp.FormatFloat(float64(n), 14)
	}
	return v.String()
}

func asNumber(v lua.LValue) (float64, bool) {
	s, ok := v.(lua.LString)
	if !ok {
		n, ok := v.(lua.LNumber)
		return float64(n), ok
	}
	text := strings.Trim(string(s), spaces)
	if strings.ContainsAny(text, "xX") && !strings.ContainsAny(text, "pP") {
		text += "p0"
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, (err == nil || errors.Is(err, strconv.ErrRange)) && !strings.Contains(text, "_")
}

// truncate converts a number as C does on x86.
func truncate(f float64) int64 {
	if f >= math.MinInt64 && f < math.MaxInt64 {
		return int64(f)
	}
	return math.MinInt64
}

// text returns an argument that must be a string or a number.
func (m *machine) text(i int) string {
	if !lua.LVCanConvToString(m.Get(i)) {
		m.TypeError(i, lua.LTString)
	}
	return asText(m.Get(i))
}

// number returns an argument that must be a number, or a string with one.
func (m *machine) number(i int) float64 {
	f, ok := asNumber(m.Get(i))
	if !ok {
		m.TypeError(i, lua.LTNumber)
	}
	return f
}

// integer is number for counts and indexes.
func (m *machine) integer(i int) int {
	return int(max(truncate(min(m.number(i), math.MaxInt32)), -math.MaxInt32))
}

// optional is integer for an argument that may be missing.
func (m *machine) optional(i, otherwise int) int {
	if m.Get(i) == lua.LNil {
		return otherwise
	}
	return m.integer(i)
}

// stringArithmetic has the metamethods that calculate with strings, so that "010" + 0 is 10.
var stringArithmetic = functions{
	"__add": arithmetic(func(a, b float64) float64 { return a + b }),
	"__sub": arithmetic(func(a, b float64) float64 { return a - b }),
	"__mul": arithmetic(func(a, b float64) float64 { return a * b }),
	"__div": arithmetic(func(a, b float64) float64 { return a / b }),
	"__pow": arithmetic(math.Pow),
	"__unm": func(m *machine) int { return m.results(lua.LNumber(-m.operand(1))) },
}

func arithmetic(f func(a, b float64) float64) func(*machine) int {
	return func(m *machine) int { return m.results(lua.LNumber(f(m.operand(1), m.operand(2)))) }
}

func (m *machine) operand(i int) float64 {
	f, ok := asNumber(m.Get(i))
	if !ok {
		m.fail("attempt to perform arithmetic on a %s value", m.Get(i).Type())
	}
	return f
}
