package script

import "strings"

// byteSet is a character class of a pattern.
type byteSet [4]uint64

func (s *byteSet) has(b byte) bool { return s[b/64]>>(b%64)&1 != 0 }

func (s byteSet) inverse() byteSet { return byteSet{^s[0], ^s[1], ^s[2], ^s[3]} }

func (s byteSet) union(o byteSet) byteSet {
	return byteSet{s[0] | o[0], s[1] | o[1], s[2] | o[2], s[3] | o[3]}
}

// between returns the set of some ranges, given as pairs of a first and a last byte.
func between(ends ...byte) (s byteSet) {
	for ; len(ends) > 0; ends = ends[2:] {
		for b := int(ends[0]); b <= int(ends[1]); b++ {
			s[b/64] |= 1 << (b % 64)
		}
	}
	return s
}

// classes has the ranges of %a and its like.
var classes = map[byte]string{
	'a': "azAZ", 'c': "\x00\x1f\x7f\x7f", 'd': "09", 'l': "az", 'p': "!/:@[`{~",
	's': "\t\r  ", 'u': "AZ", 'w': "azAZ09", 'x': "afAF09", 'z': "\x00\x00",
}

// escaped returns the set for a byte after a percent sign.
func escaped(b byte) byteSet {
	if ends, ok := classes[b]; ok {
		return between([]byte(ends)...)
	}
	if ends, ok := classes[b+('a'-'A')]; ok {
		return between([]byte(ends)...).inverse()
	}
	return between(b, b)
}

// parseSet parses the class at the beginning of a text.
func parseSet(m *machine, text string) (s byteSet, rest string) {
	switch {
	case text == "%":
		m.fail("malformed pattern (ends with '%s')", text)
	case text[0] == '%':
		return escaped(text[1]), text[2:]
	case text[0] == '.':
		return s.inverse(), text[1:]
	case text[0] != '[':
		return between(text[0], text[0]), text[1:]
	}
	rest, negated := strings.CutPrefix(text[1:], "^")
	for first := true; first || !strings.HasPrefix(rest, "]"); first = false {
		switch m.step(); {
		case len(rest) < 2:
			m.fail("malformed pattern (missing ']')")
		case rest[0] == '%':
			s, rest = s.union(escaped(rest[1])), rest[2:]
		case len(rest) > 2 && rest[1] == '-' && rest[2] != ']':
			s, rest = s.union(between(rest[0], rest[2])), rest[3:]
		default:
			s, rest = s.union(between(rest[0], rest[0])), rest[1:]
		}
	}
	if negated {
		s = s.inverse()
	}
	return s, rest[1:]
}
