package script

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

var stringFunctions = functions{
	"find": find, "match": match, "gmatch": gmatch, "gfind": gmatch, "gsub": gsub, "format": format,
	"lower": editBytes(switchCase('A', 'Z')), "upper": editBytes(switchCase('a', 'z')), "reverse": editBytes(slices.Reverse),
	"len": func(m *machine) int { return m.results(lua.LNumber(len(m.text(1)))) },
	"sub": func(m *machine) int {
		return m.results(lua.LString(substring(m.text(1), m.integer(2), m.optional(3, -1))))
	},
	"rep": func(m *machine) int {
		s, n := m.text(1), max(m.integer(2), 0)
		m.charge(int(min(int64(len(s))*int64(n), math.MaxInt32)))
		return m.results(lua.LString(strings.Repeat(s, n)))
	},
	"byte": func(m *machine) int {
		first := m.optional(2, 1)
		s := substring(m.text(1), first, m.optional(3, first))
		if len(s) > maxResults {
			m.fail("string slice too long")
		}
		for i := range len(s) {
			m.Push(lua.LNumber(s[i]))
		}
		return len(s)
	},
	"char": func(m *machine) int {
		m.charge(m.GetTop())
		b := make([]byte, m.GetTop())
		for i := range b {
			n := m.integer(i + 1)
			if b[i] = byte(n); int(b[i]) != n {
				m.ArgError(i+1, "invalid value")
			}
		}
		return m.results(lua.LString(b))
	},
}

// position resolves an index that counts from the end if it is negative.
func position(s string, i int) int {
	if i < 0 {
		return max(len(s)+i+1, 0)
	}
	return i
}

func substring(s string, first, last int) string {
	to := min(position(s, last), len(s))
	return s[min(max(position(s, first)-1, 0), to):to]
}

func editBytes(edit func([]byte)) func(*machine) int {
	return func(m *machine) int {
		m.charge(len(m.text(1)))
		b := []byte(m.text(1))
		edit(b)
		return m.results(lua.LString(b))
	}
}

func switchCase(from, to byte) func([]byte) {
	return func(text []byte) {
		for i, b := range text {
			if b >= from && b <= to {
				text[i] ^= 'a' - 'A'
			}
		}
	}
}

// directive matches the flags, width, precision and verb after a percent sign.
var directive = regexp.MustCompile(`^([-+ #0]{0,5})(\d{0,2})(\.\d{0,2})?([cdiouxXeEfgGqs])`)

var quoter = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)

func format(m *machine) int {
	var b strings.Builder
	for rest, arg := m.text(1), 2; ; {
		plain, after, found := strings.Cut(rest, "%")
		if m.write(&b, plain); !found {
			return m.results(lua.LString(b.String()))
		}
		if rest, found = strings.CutPrefix(after, "%"); found {
			m.write(&b, "%")
			continue
		}
		d := directive.FindStringSubmatch(rest)
		if d == nil {
			return m.fail("invalid option '%%%.1s' to 'format'", rest)
		}
		m.write(&b, formatValue(m, arg, d[1], d[2], d[3], d[4]))
		rest, arg = rest[len(d[0]):], arg+1
	}
}

func formatValue(m *machine, arg int, flags, width, precision, verb string) (text string) {
	prefix := "%" + flags + width
	switch verb {
	case "d", "i":
		return fmt.Sprintf(prefix+precision+"d", truncate(m.number(arg)))
	case "o", "u", "x", "X":
		return fmt.Sprintf(prefix+precision+strings.Replace(verb, "u", "d", 1), uint64(truncate(m.number(arg))))
	case "q":
		m.charge(4 * len(m.text(arg)))
		return `"` + quoter.Replace(m.text(arg)) + `"`
	case "c":
		text = string([]byte{byte(m.integer(arg))})
	case "s":
		if text = m.text(arg); precision != "" {
			n, _ := strconv.Atoi(precision[1:])
			text = text[:min(n, len(text))]
		}
	default:
		f := m.number(arg)
		if !math.IsInf(f, 0) && !math.IsNaN(f) {
			return fmt.Sprintf(prefix+cmp.Or(precision, ".6")+verb, f)
		}
		text = asText(lua.LNumber(f))
	}
	n, _ := strconv.Atoi(width) // C counts bytes where fmt counts runes
	padding := strings.Repeat(" ", max(n-len(text), 0))
	if strings.Contains(flags, "-") {
		return text + padding
	}
	return padding + text
}
