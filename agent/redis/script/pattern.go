package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// pattern matches a pattern of Lua by backtracking. That may take exponential time, so each step
// counts against the budget.
type pattern struct {
	m        *machine
	subject  string
	items    []item
	anchored bool

	start, end int // of the last match
	captures   []capture
}

type capture struct {
	start, end int
	isPosition bool // "()"
	closed     bool // while parsing
}

// item is one element of a pattern.
type item struct {
	kind    itemKind
	set     byteSet // repeated, lazy, frontier
	least   int     // repeated
	most    int     // repeated
	capture int     // opening, closing, reference
	pair    string  // balanced
}

type itemKind int

const (
	repeated  itemKind = iota // a byte of a set, alone or with * + ?
	lazy                      // the same with -
	opening                   // (
	closing                   // )
	reference                 // %1
	balanced                  // %b
	frontier                  // %f
	atEnd                     // $
)

const (
	maxCaptures = 32
	maxItems    = 10_000 // bounds the recursion of matches
)

// newPattern parses the second argument, to match it with the first.
func newPattern(m *machine, mayAnchor bool) *pattern {
	p, text := &pattern{m: m, subject: m.text(1)}, m.text(2)
	if mayAnchor {
		text, p.anchored = strings.CutPrefix(text, "^")
	}
	for text != "" {
		m.charge(entrySize / 2)
		var it item
		it, text = p.parseItem(text)
		if p.items = append(p.items, it); len(p.items) > maxItems || len(p.captures) > maxCaptures {
			m.fail("pattern too complex")
		}
	}
	if p.lastOpen() >= 0 {
		m.fail("unfinished capture")
	}
	return p
}

func (p *pattern) lastOpen() int {
	i := len(p.captures) - 1
	for i >= 0 && p.captures[i].closed {
		i--
	}
	return i
}

func (p *pattern) parseItem(text string) (it item, rest string) {
	switch {
	case text == "$":
		return item{kind: atEnd}, ""
	case text[0] == '(':
		p.captures = append(p.captures, capture{isPosition: strings.HasPrefix(text, "()")})
		return item{kind: opening, capture: len(p.captures) - 1}, text[1:]
	case text[0] == ')':
		i := p.lastOpen()
		if i < 0 {
			p.m.fail("invalid pattern capture")
		}
		p.captures[i].closed = true
		return item{kind: closing, capture: i}, text[1:]
	case strings.HasPrefix(text, "%b"):
		if len(text) < 4 {
			p.m.fail("unbalanced pattern")
		}
		return item{kind: balanced, pair: text[2:4]}, text[4:]
	case strings.HasPrefix(text, "%f"):
		if !strings.HasPrefix(text, "%f[") {
			p.m.fail("missing '[' after '%s' in pattern", text[:2])
		}
		set, rest := parseSet(p.m, text[2:])
		return item{kind: frontier, set: set}, rest
	case len(text) > 1 && text[0] == '%' && text[1] >= '0' && text[1] <= '9':
		i := int(text[1]) - '1'
		if i < 0 || i >= len(p.captures) || !p.captures[i].closed {
			p.m.fail("invalid capture index")
		}
		return item{kind: reference, capture: i}, text[2:]
	}
	switch it.set, rest = parseSet(p.m, text); rest[:min(len(rest), 1)] {
	case "-":
		it.kind = lazy
	case "?":
		it.most = 1
	case "*":
		it.most = len(p.subject)
	case "+":
		it.least, it.most = 1, len(p.subject)
	default:
		it.least, it.most = 1, 1
		return it, rest
	}
	return it, rest[1:]
}

// search finds the first match from an offset on.
func (p *pattern) search(from int) bool {
	for p.start = from; p.start <= len(p.subject); p.start++ {
		if found := p.matches(p.items, p.start); found || p.anchored {
			return found
		}
	}
	return false
}

// next returns where to search after the last match.
func (p *pattern) next() int { return max(p.end, p.start+1) }

func (p *pattern) matches(items []item, at int) bool {
	if p.m.step(); len(items) == 0 {
		p.end = at
		return true
	}
	it, items, s := &items[0], items[1:], p.subject
	switch it.kind {
	case repeated:
		n := 0
		for n < it.most && at+n < len(s) && it.set.has(s[at+n]) {
			n++
		}
		for n >= it.least && !p.matches(items, at+n) {
			n--
		}
		return n >= it.least
	case lazy:
		for ; !p.matches(items, at); at++ {
			if at == len(s) || !it.set.has(s[at]) {
				return false
			}
		}
		return true
	case opening:
		p.captures[it.capture].start = at
	case closing:
		p.captures[it.capture].end = at
	case reference:
		c := p.captures[it.capture]
		return !c.isPosition && strings.HasPrefix(s[at:], s[c.start:c.end]) && p.matches(items, at+c.end-c.start)
	case balanced:
		n := balancedLength(s[at:], it.pair)
		return n > 0 && p.matches(items, at+n)
	case frontier:
		return !it.set.has(byteAt(s, at-1)) && it.set.has(byteAt(s, at)) && p.matches(items, at)
	case atEnd:
		return at == len(s) && p.matches(items, at)
	}
	return p.matches(items, at)
}

// byteAt returns 0 outside the string.
func byteAt(s string, i int) byte {
	if i < 0 || i >= len(s) {
		return 0
	}
	return s[i]
}

// balancedLength returns the length of the bracketed text at the beginning of s, or 0.
func balancedLength(s, pair string) int {
	for i, depth := 1, 1; i < len(s) && s[0] == pair[0]; i++ {
		switch s[i] {
		case pair[1]:
			if depth--; depth == 0 {
				return i + 1
			}
		case pair[0]:
			depth++
		}
	}
	return 0
}

// values returns the captures of the last match, or the whole match if there are none.
func (p *pattern) values() (all []lua.LValue) {
	for _, c := range p.captures {
		if c.isPosition {
			all = append(all, lua.LNumber(c.start+1))
		} else {
			all = append(all, lua.LString(p.subject[c.start:c.end]))
		}
	}
	if all == nil {
		all = append(all, lua.LString(p.subject[p.start:p.end]))
	}
	return all
}
