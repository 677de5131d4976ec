package pattern

import (
	"regexp/syntax"
	"slices"
	"unicode"
)

// characters is a set of ranges. Each has two elements: its first and its last character.
type characters []rune

var allCharacters = characters{0, unicode.MaxRune}

// firstCharacters returns those with which a literal, a class or a dot begins, and nil for any other expression.
func firstCharacters(re *syntax.Regexp) characters {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return allCharacters
	case syntax.OpCharClass:
		return re.Rune
	case syntax.OpLiteral:
		first := re.Rune[0]
		set := characters{first, first}
		for r := unicode.SimpleFold(first); r != first && re.Flags&syntax.FoldCase != 0; r = unicode.SimpleFold(r) {
			set = append(set, r, r)
		}
		slices.Sort(set)
		return set
	}
	return nil
}

// charactersOf returns those that a repetition such as "[a-z]+" is limited to. Any other expression may have all.
func charactersOf(re *syntax.Regexp) characters {
	if len(re.Sub) != 1 || !isOneCharacter(re.Sub[0]) {
		return allCharacters
	}
	return firstCharacters(re.Sub[0])
}

func (set characters) isDot() bool { return slices.Equal(set, allCharacters) }

func (set characters) has(r rune) bool { return set.within(characters{r, r}) != nil }

func (set characters) within(other characters) (both characters) {
	for a := range slices.Chunk(set, 2) {
		for b := range slices.Chunk(other, 2) {
			if first, last := max(a[0], b[0]), min(a[1], b[1]); first <= last {
				both = append(both, first, last)
			}
		}
	}
	return both
}

// source returns an expression for one of the characters, and reports whether there are any.
func (set characters) source() (source string, ok bool) {
	switch {
	case set == nil:
		return "", false
	case set.isDot():
		return ".", true
	case len(set) == 2 && set[0] == set[1] && unicode.IsPrint(set[0]):
		return Quote(string(set[0])), true
	case set[0] == 0 && set[len(set)-1] == unicode.MaxRune && len(set) > 2: // String would look at the case of every letter
		var others characters
		for gap := range slices.Chunk(set[1:len(set)-1], 2) {
			others = append(others, gap[0]+1, gap[1]-1)
		}
		return "[^" + (&syntax.Regexp{Op: syntax.OpCharClass, Rune: others}).String()[1:], true
	}
	return (&syntax.Regexp{Op: syntax.OpCharClass, Rune: set}).String(), true
}
