package pattern

import (
	"regexp"
	"strings"
)

// hidesSigns finds the forms of PCRE in which signs does not know what is special.
var hidesSigns = regexp.MustCompile(`\\[QEc]|\[\^?\]|\(\?(#|[a-z]*x)`)

// Loosen returns a pattern that matches at least what an expression without a form in RE2 does.
func Loosen(source string, ignoreCase bool) *Pattern {
	mayChoose, isUnclear := strings.Contains(source, "|"), hidesSigns.MatchString(source)
	if !isUnclear {
		written := source
		source = withoutLookarounds(withBacktracking(source))
		if p, err := FromPCRE(source, ignoreCase); err == nil && p.Except == nil && !p.MayMatchLess {
			_, end := findGroup(written, p.NumSubexp()+1)
			p.lacksGroups = end > 0
			return p
		}
		mayChoose = hasChoice(source)
	}
	// What remains is the literal text that an anchored expression begins with.
	if end := strings.IndexAny(source, `\.[(*+?{$`); strings.HasPrefix(source, "^/") && end > 2 && !mayChoose {
		if isUnclear || strings.ContainsAny(source[end:end+1], "*?{") { // its last character may be optional
			end--
		}
		if p, err := FromPCRE(source[:end], ignoreCase); err == nil {
			return p
		}
	}
	return Must("^")
}

// withBacktracking turns possessive quantifiers and atomic groups into plain ones. They only keep a match from going back.
func withBacktracking(source string) string {
	var b strings.Builder
	from := 0
	for i := range signs(source) {
		switch rest := source[i:]; {
		case i < from:
		case strings.HasPrefix(rest, "(?>"):
			b.WriteString(source[from:i] + "(?:")
			from = i + len("(?>")
		case strings.ContainsAny(rest[:1], "*+?") && strings.HasPrefix(rest[1:], "+"):
			b.WriteString(source[from : i+1])
			from = i + len("++")
		}
	}
	return b.String() + source[from:]
}

// continuesToken finds a beginning that would change what comes before it: a quantifier, or a further digit of an escape.
var continuesToken = regexp.MustCompile(`^[*+?{[:xdigit:]]`)

// withoutLookarounds removes the first few.
func withoutLookarounds(source string) string {
	for range 16 {
		before, kind, _, after := cutLookaround(source)
		if kind == "" {
			break
		}
		if continuesToken.MatchString(after) {
			before += "(?:)"
		}
		source = before + after
	}
	return source
}
