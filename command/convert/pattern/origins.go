package pattern

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// Rewrite builds a new path from a capture and the texts around it, as "rewrite ^/old/(.*)$ /new/$1.html" does.
type Rewrite struct {
	From    *Pattern
	Capture int
	Before  string
	After   []Head // one of these follows the capture
}

// Origins returns a pattern for the paths whose new path may begin with a prefix and match a target. It matches all
// of them, and perhaps more. The result is nil if the capture is optional or nested, or if the expression would be too long.
func (w Rewrite) Origins(prefix string, target *Pattern) *Pattern {
	if w.From == nil || w.From.tree.Op != syntax.OpConcat {
		return nil
	}
	parts := w.From.tree.Sub
	at := slices.IndexFunc(parts, func(re *syntax.Regexp) bool { return re.Op == syntax.OpCapture && re.Cap == w.Capture })
	if at < 0 {
		return nil
	}
	inner := sourceFor(parts[at], w.captures(prefix, target))
	if at == len(parts)-1 && takesRestOfLine(parts[at]) {
		inner = grouped(inner) + `(?:\n|$)`
	}
	if strings.Contains(w.From.Source, "(?i") { // it would narrow a class such as [^a-z]
		inner = "(?-i:" + inner + ")"
	}
	if found := w.From.WithGroup(w.Capture, inner); len(found.Text()) <= maxSource {
		return found
	}
	return nil
}

// WholePath captures the whole path.
var WholePath = Must("^(/.*)$")

// Below returns a pattern for at least those paths with a prefix that match p, or nil if it would be too long.
func Below(prefix string, p *Pattern) *Pattern {
	return Rewrite{From: WholePath, Capture: 1, After: []Head{{}}}.Origins(prefix, p)
}

// sourceFor returns an expression for those texts that a capture may hold.
func sourceFor(capture *syntax.Regexp, texts []sequence) string {
	choices := sourcesOf(texts, charactersOf(capture))
	if needsText(capture) {
		choices = slices.DeleteFunc(choices, func(source string) bool { return source == "" })
	}
	if len(choices) == 0 {
		return `[^\s\S]` // it matches nothing
	}
	return strings.Join(choices, "|")
}

// captures returns the values of the capture with which the new path begins with a prefix and matches a target.
func (w Rewrite) captures(prefix string, target *Pattern) (texts []sequence) {
	if !agree(prefix, w.Before) {
		return nil
	}
	known := max(prefix, w.Before)
	for _, rest := range cutBeginning(wholePaths(target), known) {
		s := slices.Concat(literal(known[len(w.Before):], 0), rest)
		for _, end := range w.After {
			if end.Open {
				texts = append(texts, cutEnd(s.beginnings(), end.Text)...)
			} else {
				texts = append(texts, cutEnd([]sequence{s}, end.Text)...)
			}
		}
	}
	return texts
}

// takesRestOfLine reports whether a capture is "(.*)" or "(.+)".
func takesRestOfLine(capture *syntax.Regexp) bool {
	re := capture.Sub[0]
	return (re.Op == syntax.OpStar || re.Op == syntax.OpPlus) && re.Flags&syntax.NonGreedy == 0 && re.Sub[0].Op == syntax.OpAnyChar
}
