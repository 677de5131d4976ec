package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// startOf returns the offset at which string.find and string.match begin.
func startOf(m *machine) int {
	s := m.text(1)
	return min(max(position(s, m.optional(3, 1))-1, 0), len(s))
}

func find(m *machine) int {
	from := startOf(m)
	if needle := m.text(2); m.ToBool(4) || !strings.ContainsAny(needle, "^$*+?.([%-") {
		if i := strings.Index(m.text(1)[from:], needle); i >= 0 {
			return m.results(lua.LNumber(from+i+1), lua.LNumber(from+i+len(needle)))
		}
	} else if p := newPattern(m, true); p.search(from) {
		return m.results(lua.LNumber(p.start+1), lua.LNumber(p.end)) + m.results(p.values()[:len(p.captures)]...)
	}
	return m.results(lua.LNil)
}

func match(m *machine) int {
	if p := newPattern(m, true); p.search(startOf(m)) {
		return m.results(p.values()...)
	}
	return m.results(lua.LNil)
}

func gmatch(m *machine) int {
	m.charge(tableSize)
	p, from := newPattern(m, false), 0
	return m.results(m.function(func(m *machine) int {
		if !p.search(from) {
			return 0
		}
		from = p.next()
		return m.results(p.values()...)
	}))
}

func gsub(m *machine) int {
	p := newPattern(m, true)
	m.CheckTypes(3, lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction)
	most := m.optional(4, len(p.subject)+1)
	if p.anchored {
		most = min(most, 1)
	}
	var b strings.Builder
	n, copied := 0, 0
	for from := 0; n < most && p.search(from); from = p.next() {
		m.write(&b, p.subject[copied:p.start])
		p.replace(&b, m.Get(3))
		n, copied = n+1, p.end
	}
	m.write(&b, p.subject[copied:])
	return m.results(lua.LString(b.String()), lua.LNumber(n))
}

// replace writes the replacement of the last match.
func (p *pattern) replace(b *strings.Builder, with lua.LValue) {
	switch with.Type() {
	case lua.LTTable:
		with = p.m.index(with, p.values()[0])
	case lua.LTFunction:
		with = p.m.call(with, p.values()...)
	default:
		p.expand(b, asText(with))
		return
	}
	switch {
	case lua.LVIsFalse(with):
		p.m.write(b, p.subject[p.start:p.end])
	case lua.LVCanConvToString(with):
		p.m.write(b, asText(with))
	default:
		p.m.fail("invalid replacement value (a %s)", with.Type())
	}
}

// expand writes a template with the captures in place of %1 and its like.
func (p *pattern) expand(b *strings.Builder, template string) {
	for {
		plain, rest, _ := strings.Cut(template, "%")
		if p.m.write(b, plain); rest == "" {
			return
		}
		switch n, values := int(rest[0]-'0'), p.values(); {
		case n > 9:
			p.m.write(b, rest[:1])
		case n == 0:
			p.m.write(b, p.subject[p.start:p.end])
		case n <= len(values):
			p.m.write(b, asText(values[n-1]))
		default:
			p.m.fail("invalid capture index")
		}
		template = rest[1:]
	}
}
