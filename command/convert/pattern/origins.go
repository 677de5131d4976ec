package pattern

import (
	"regexp/syntax"
	"slices"
)

// Rewrite builds a new path from a capture and two texts, as "rewrite ^/old/(.*)$ /new/$1.html" does.
type Rewrite struct {
	From          *Pattern
	Capture       int
	Before, After string
}

// Origins returns a pattern for the paths whose new path may begin with a prefix and match a target. It matches all
// of them, and perhaps more. The result is nil if the capture is optional or nested, or if the expression would be too long.
func (w Rewrite) Origins(prefix string, target *Pattern) *Pattern {
	if w.From == nil {
		return nil
	}
	parts := w.From.tree.Sub
	at := slices.IndexFunc(parts, func(re *syntax.Regexp) bool { return re.Op == syntax.OpCapture && re.Cap == w.Capture })
	if w.From.tree.Op != syntax.OpConcat || at < 0 {
		return nil
	}
	var texts []sequence
	if agree(prefix, w.Before) {
		known := max(prefix, w.Before)
		for _, s := range cutBeginning(wholePaths(target), known) {
			texts = append(texts, slices.Concat(literal(known[len(w.Before):], 0), s))
		}
	}
	inner, ok := sourceOf(cutEnd(texts, w.After), charactersOf(parts[at]))
	if !ok {
		inner = never
	}
	if found := w.From.WithGroup(w.Capture, inner); len(found.Text()) <= maxSource {
		return found
	}
	return nil
}

// never matches nothing.
const never = `[^\s\S]`
