package script

import (
	"fmt"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// jsonOptions last until the end of a script.
type jsonOptions struct {
	encodeDepth, decodeDepth, digits int
	invalidNumbers, sparseAsObject   bool
	decodesInvalid                   bool
}

var defaultJSON = jsonOptions{encodeDepth: maxNesting, decodeDepth: maxNesting, digits: 14, decodesInvalid: true}

// jsonFunctions are the library cjson. Unlike encoding/json it passes on bytes that are not UTF-8.
var jsonFunctions = functions{
	"decode": decodeJSON,
	"encode": func(m *machine) int {
		var b strings.Builder
		encodeJSON(m, &b, m.CheckAny(1), 1)
		return m.results(lua.LString(b.String()))
	},
	"encode_max_depth":        func(m *machine) int { return numberOption(m, &m.json.encodeDepth, maxNesting) },
	"decode_max_depth":        func(m *machine) int { return numberOption(m, &m.json.decodeDepth, maxNesting) },
	"encode_number_precision": func(m *machine) int { return numberOption(m, &m.json.digits, 14) },
	"encode_invalid_numbers":  func(m *machine) int { return flagOption(m, &m.json.invalidNumbers) },
	"decode_invalid_numbers":  func(m *machine) int { return flagOption(m, &m.json.decodesInvalid) },
	"encode_sparse_array":     func(m *machine) int { return flagOption(m, &m.json.sparseAsObject) },
	"encode_keep_buffer":      func(m *machine) int { return flagOption(m, new(bool)) }, // changes no result
}

// jsonValues returns what cjson has beside jsonFunctions.
func (m *machine) jsonValues() map[string]lua.LValue {
	return map[string]lua.LValue{"null": m.null, "_NAME": lua.LString("cjson"), "_VERSION": lua.LString("2.1.0"), "new": m.function(newJSON)}
}

// newJSON returns a library with options of its own.
func newJSON(m *machine) int {
	t, own := m.table(0), defaultJSON
	for name, v := range m.jsonValues() {
		m.set(t, lua.LString(name), v)
	}
	for name, f := range jsonFunctions {
		m.charge(entrySize)
		m.set(t, lua.LString(name), m.function(func(m *machine) int {
			m.json, own = own, m.json
			defer func() { m.json, own = own, m.json }()
			return f(m)
		}))
	}
	return m.results(t)
}

func numberOption(m *machine, option *int, most int) int {
	*option = min(max(m.optional(1, *option), 1), most)
	return m.results(lua.LNumber(*option))
}

func flagOption(m *machine, option *bool) int {
	if text, ok := m.Get(1).(lua.LString); ok && (text == "on" || text == "off") {
		*option = text == "on"
	} else {
		*option = m.OptBool(1, *option)
	}
	return m.results(lua.LBool(*option))
}

// The bytes that JSON writes as a backslash and a letter, and these letters.
const jsonSpecials, jsonLetters = "\"\\/\b\f\n\r\t", `"\/bfnrt`

func encodeJSON(m *machine, b *strings.Builder, v lua.LValue, depth int) {
	switch v := v.(type) {
	case lua.LString:
		encodeString(m, b, string(v))
	case lua.LBool:
		m.write(b, v.String())
	case lua.LNumber:
		f := float64(v)
		if (math.IsInf(f, 0) || math.IsNaN(f)) && !m.json.invalidNumbers {
			m.fail("Cannot serialise number: must not be NaN or Inf")
		}
		m.write(b, resp.FormatFloat(f, m.json.digits))
	case *lua.LTable:
		if depth > m.json.encodeDepth {
			m.fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		encodeTable(m, b, v, depth+1)
	case *lua.LFunction:
		m.fail("Cannot serialise function: type not supported")
	default:
		m.write(b, "null")
	}
}

func encodeString(m *machine, b *strings.Builder, s string) {
	m.charge(len(s) + 2)
	b.Grow(len(s) + 2)
	b.WriteByte('"')
	for _, c := range []byte(s) {
		if i := strings.IndexByte(jsonSpecials, c); i >= 0 {
			m.write(b, `\`+jsonLetters[i:i+1])
		} else if c < ' ' || c == 0x7f {
			m.write(b, fmt.Sprintf(`\u%04x`, c))
		} else {
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
}

// shape returns the number of a table's entries, and the highest key if all are positive integers.
func shape(m *machine, t *lua.LTable) (count, highest int) {
	isArray := true
	for key := range entries(t) {
		m.step()
		n, _ := key.(lua.LNumber)
		isArray = isArray && n >= 1 && float64(n) == math.Trunc(float64(n))
		count, highest = count+1, max(highest, int(min(n, math.MaxInt32)))
	}
	if !isArray {
		highest = 0
	}
	return count, highest
}

func encodeTable(m *machine, b *strings.Builder, t *lua.LTable, depth int) {
	count, length := shape(m, t)
	sparse, separator := length > 10 && length > 2*count, ""
	if sparse && !m.json.sparseAsObject {
		m.fail("Cannot serialise table: excessively sparse array")
	}
	if length > 0 && !sparse {
		m.write(b, "[")
		for i := range length {
			m.write(b, separator)
			encodeJSON(m, b, get(t, lua.LNumber(i+1)), depth)
			separator = ","
		}
		m.write(b, "]")
		return
	}
	m.write(b, "{")
	for key, value := range entries(t) {
		if !lua.LVCanConvToString(key) {
			m.fail("Cannot serialise %s: table key must be a number or string", key.Type())
		}
		m.write(b, separator)
		encodeString(m, b, asText(key))
		m.write(b, ":")
		encodeJSON(m, b, value, depth)
		separator = ","
	}
	m.write(b, "}")
}
