package pattern

import (
	"regexp/syntax"
	"strings"
)

// LeadOfTail returns "/a/" for a pattern such as `^/a/(.+\.php)$`, whose first capture is all that follows a text.
// It returns "" for any other pattern. A text that ignores case is in lower case.
func (p *Pattern) LeadOfTail() string {
	if p == nil || p.isLoose || p.tree.Op != syntax.OpConcat || len(p.tree.Sub) < 3 {
		return ""
	}
	start, text, tail := p.tree.Sub[0], p.tree.Sub[1], p.tree.Sub[2]
	if start.Op != syntax.OpBeginText || text.Op != syntax.OpLiteral || tail.Op != syntax.OpCapture || !endsPath(tail, p.tree.Sub[3:]) {
		return ""
	}
	if text.Flags&syntax.FoldCase != 0 {
		return strings.ToLower(string(text.Rune))
	}
	return string(text.Rune)
}

// endsPath reports whether a capture goes on to the end of the path, given the expressions that follow it.
func endsPath(capture *syntax.Regexp, following []*syntax.Regexp) bool {
	switch len(following) {
	case 0:
		last := capture.Sub[0]
		if last.Op == syntax.OpConcat {
			last = last.Sub[len(last.Sub)-1]
		}
		return last.Op == syntax.OpEndText || isGreedyDot(last)
	case 1:
		return following[0].Op == syntax.OpEndText
	}
	return false
}
