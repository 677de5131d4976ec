package pattern

import "regexp/syntax"

// slash says whether the text before a part of an expression ends in a slash.
type slash int

const (
	noSlash       slash = iota
	optionalSlash       // as after "/?", which gives the slash back if the rest needs it
	certainSlash
)

// FollowsSlash reports whether a capture cannot begin with a slash because the expression has just taken one. That holds for
// paths without two slashes in a row.
func (p *Pattern) FollowsSlash(n int) bool { return p != nil && followsSlash(p.tree, n, noSlash) }

// followsSlash looks for the capture in a part of the expression.
func followsSlash(re *syntax.Regexp, n int, before slash) bool {
	switch {
	case re.Op == syntax.OpCapture && re.Cap == n:
		return before == certainSlash || before == optionalSlash && matchesAnything(re.Sub[0])
	case re.Op == syntax.OpStar, re.Op == syntax.OpPlus, re.Op == syntax.OpRepeat: // it may also come after itself
		before = min(before, slashAfter(re.Sub[0], before))
	}
	for _, sub := range re.Sub {
		if followsSlash(sub, n, before) {
			return true
		}
		if re.Op == syntax.OpConcat {
			before = slashAfter(sub, before)
		}
	}
	return false
}

// matchesAnything reports whether a part is ".*", which never needs an optional slash back.
func matchesAnything(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar && (re.Sub[0].Op == syntax.OpAnyChar || re.Sub[0].Op == syntax.OpAnyCharNotNL)
}

func slashAfter(re *syntax.Regexp, before slash) slash {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Rune[len(re.Rune)-1] == '/' {
			return certainSlash
		}
	case syntax.OpQuest, syntax.OpStar:
		if re.Sub[0].String() == "/" && re.Flags&syntax.NonGreedy == 0 {
			return max(before, optionalSlash)
		}
		return min(before, slashAfter(re.Sub[0], before))
	case syntax.OpCapture, syntax.OpPlus, syntax.OpConcat:
		for _, sub := range re.Sub {
			before = slashAfter(sub, before)
		}
		return before
	}
	return noSlash
}
