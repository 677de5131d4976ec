package pattern

import (
	"errors"
	"slices"
	"strings"
)

// maxSource is the longest pattern of a route.
const maxSource = 4000

var errNoForm = errors.New("the expression has no form in RE2")

// FromPCRE translates an expression of nginx. Of what RE2 lacks, it keeps one lookahead in its usual places.
func FromPCRE(source string, ignoreCase bool) (*Pattern, error) {
	flags := ""
	if ignoreCase {
		flags = "(?i)"
	}
	if len(source) > maxSource {
		return nil, errNoForm
	}
	if source == "" {
		source = "^"
	}
	before, kind, inner, after := cutLookaround(source)
	isLast := slices.Contains([]string{"", ".*", ".*$"}, after)
	switch {
	case kind == "":
		return Compile(flags + source)
	case kind == "(?=" && isLast:
		return Compile(flags + before + "(?:" + inner + ")")
	case kind != "(?!":
		return nil, errNoForm
	}
	if start, err := Compile(before + "$"); err == nil && start.Anchored && len(start.Heads) == 1 && !start.Heads[0].Open {
		p, err := Compile(flags + before + after)
		if err != nil || !p.Anchored || hasChoice(after) {
			return nil, errNoForm
		}
		p.Heads = nil
		p.Except, err = Compile(flags + before + "(?:" + inner + ")")
		return p, err
	}
	// The lookahead may be tried at several places of a path, so one exception would let too much pass.
	if word, err := Compile("^(?:" + inner + ")"); err == nil && isLast && len(word.Heads) == 1 && word.Heads[0].Open && len(inner) < 100 {
		return Compile(flags + before + notBeginning([]rune(word.Heads[0].Text)))
	}
	return nil, errNoForm
}

// notBeginning returns an expression for the texts that do not begin with a word.
func notBeginning(word []rune) string {
	if len(word) == 0 {
		return `[^\x00-\x{10FFFF}]`
	}
	letter := Quote(string(word[0]))
	other := "(?:$|[^" + strings.Replace(letter, "[.]", ".", 1) + "]"
	if len(word) == 1 {
		return other + ")"
	}
	return other + "|" + letter + notBeginning(word[1:]) + ")"
}

// Loosen returns a pattern that matches at least what an expression without a form in RE2 does.
func Loosen(source string, ignoreCase bool) *Pattern {
	for range 16 {
		if before, kind, _, after := cutLookaround(source); kind != "" {
			source = before + "(?:)" + after
		}
	}
	if p, err := FromPCRE(strings.ReplaceAll(source, "(?:)", ""), ignoreCase); err == nil && p.Except == nil {
		return p
	}
	// What remains is the literal text that an anchored expression begins with.
	if end := strings.IndexAny(source, `\.[(*+?{$`); strings.HasPrefix(source, "^/") && end > 2 && !hasChoice(source) {
		if strings.ContainsAny(source[end:end+1], "*?{") {
			end--
		}
		if p, err := FromPCRE(source[:end], ignoreCase); err == nil {
			return p
		}
	}
	return Must("^")
}

// cutLookaround finds the first lookahead or lookbehind. Its kind is its opening, or "" if there is none.
func cutLookaround(source string) (before, kind, inner, after string) {
	start, level := -1, 0
	for i, depth := range signs(source) {
		if start >= 0 && source[i] == ')' && depth == level {
			return source[:start], kind, source[start+len(kind) : i], source[i+1:]
		}
		for _, opening := range []string{"(?!", "(?=", "(?<!", "(?<="} {
			if start < 0 && strings.HasPrefix(source[i:], opening) {
				start, level, kind = i, depth, opening
			}
		}
	}
	return source, "", "", ""
}

// hasChoice reports whether an expression has a "|" outside of parentheses.
func hasChoice(source string) bool {
	for i, depth := range signs(source) {
		if source[i] == '|' && depth <= 0 {
			return true
		}
	}
	return false
}

// signs yields the offsets of the bytes that are neither escaped nor in a class, with the number of groups around each.
func signs(source string) func(yield func(offset, depth int) bool) {
	return func(yield func(int, int) bool) {
		depth, inClass := 0, false
		for i := 0; i < len(source); i++ {
			switch c := source[i]; {
			case c == '\\':
				i++
			case inClass || c == '[':
				inClass = c != ']'
			default:
				if c == ')' {
					depth--
				}
				if !yield(i, depth) {
					return
				}
				if c == '(' {
					depth++
				}
			}
		}
	}
}
