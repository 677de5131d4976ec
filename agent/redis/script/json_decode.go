package script

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	lua "github.com/yuin/gopher-lua"
)

const jsonSpaces = " \t\r\n"

// invalidNumber matches the numbers that cjson reads although JSON has no such.
var invalidNumber = regexp.MustCompile(`(?i)^(\+|-?(0[0-9x]|inf|nan))`)

type jsonDecoder struct {
	m          *machine
	text, rest string
}

func decodeJSON(m *machine) int {
	d := jsonDecoder{m, m.text(1), m.text(1)}
	m.charge(len(d.text)) // for its strings
	v := d.value(1)
	d.expect(strings.TrimLeft(d.rest, jsonSpaces) == "", "the end")
	return m.results(v)
}

func (d *jsonDecoder) expect(found bool, what string) {
	if !found {
		d.m.fail("Expected %s but found invalid token at character %d", what, len(d.text)-len(d.rest)+1)
	}
}

// take consumes spaces, and a token if it follows.
func (d *jsonDecoder) take(token string) (found bool) {
	d.rest, found = strings.CutPrefix(strings.TrimLeft(d.rest, jsonSpaces), token)
	return found
}

func (d *jsonDecoder) value(depth int) lua.LValue {
	switch d.m.step(); {
	case d.take(`"`):
		return d.quoted()
	case d.take("["):
		return d.table("]", depth)
	case d.take("{"):
		return d.table("}", depth)
	case d.take("true"):
		return lua.LTrue
	case d.take("false"):
		return lua.LFalse
	case d.take("null"):
		return d.m.null
	}
	end := strings.IndexAny(d.rest, jsonSpaces+",]}")
	if end < 0 {
		end = len(d.rest)
	}
	f, ok := asNumber(lua.LString(d.rest[:end]))
	d.expect(ok && d.rest[0] != '.', "value")
	d.expect(d.m.json.decodesInvalid || !invalidNumber.MatchString(d.rest[:end]), "value")
	d.rest = d.rest[end:]
	return lua.LNumber(f)
}

func (d *jsonDecoder) table(end string, depth int) *lua.LTable {
	if depth > d.m.json.decodeDepth {
		d.m.fail("Found too many nested data structures (%d) at character %d", depth, len(d.text)-len(d.rest))
	}
	t := d.m.table(0)
	for i := 1; !d.take(end); i++ {
		d.expect(i == 1 || d.take(","), "comma")
		var key lua.LValue = lua.LNumber(i)
		if end == "}" {
			d.expect(d.take(`"`), "object key string")
			key = d.quoted()
			d.expect(d.take(":"), "colon")
		}
		d.m.set(t, key, d.value(depth+1))
	}
	return t
}

// quoted reads a string after its first quote.
func (d *jsonDecoder) quoted() lua.LString {
	var b strings.Builder
	for {
		d.m.step()
		i := strings.IndexAny(d.rest, `"\`)
		d.expect(i >= 0, "the end of a string")
		b.WriteString(d.rest[:i])
		if d.rest = d.rest[i:]; d.take(`"`) {
			return lua.LString(b.String())
		}
		if i := strings.IndexByte(jsonLetters, byteAt(d.rest, 1)); i >= 0 {
			b.WriteByte(jsonSpecials[i])
			d.rest = d.rest[2:]
			continue
		}
		r := d.codeUnit()
		if utf16.IsSurrogate(r) {
			r = utf16.DecodeRune(r, d.codeUnit())
			d.expect(r != unicode.ReplacementChar, "a surrogate pair")
		}
		b.WriteRune(r)
	}
}

func (d *jsonDecoder) codeUnit() rune {
	d.expect(len(d.rest) >= 6 && d.rest[:2] == `\u`, "an escape code")
	n, err := strconv.ParseUint(d.rest[2:6], 16, 16)
	d.expect(err == nil, "an escape code")
	d.rest = d.rest[6:]
	return rune(n)
}
