package pattern

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// maxSource is the longest pattern of a route.
const maxSource = 4000

var errNoForm = errors.New("the expression has no form in RE2")

func flagsFor(ignoreCase bool) string {
	if ignoreCase {
		return "(?i)"
	}
	return ""
}

// FromPCRE translates an expression of nginx for paths. Of what RE2 lacks, it keeps one lookahead in its usual places.
func FromPCRE(source string, ignoreCase bool) (*Pattern, error) {
	if len(source) > maxSource {
		return nil, errNoForm
	}
	tokens, ok := tokensOf(cmp.Or(source, "^"), ignoreCase, false)
	if !ok {
		return nil, errNoForm
	}
	return fromTokens(tokens, ignoreCase)
}

func fromTokens(tokens []token, ignoreCase bool) (*Pattern, error) {
	tokens, hasFinalByte := spellFinalByte(tokens)
	tokens, hasByteRuns := spellByteRuns(tokens)
	p, err := withLookahead(flagsFor(ignoreCase), textOf(tokens))
	if err != nil {
		return nil, err
	}
	p.addDoubts(flagsFor(ignoreCase), tokens, hasFinalByte || hasByteRuns)
	return p, nil
}

var changesCase = regexp.MustCompile(`\(\?-?i`)

func withLookahead(flags, source string) (*Pattern, error) {
	before, kind, inner, after := cutLookaround(source)
	isLast := slices.Contains([]string{"", ".*", ".*$"}, after)
	switch {
	case kind == "":
		return Compile(flags + source)
	case kind == "(?=" && isLast:
		return Compile(flags + before + "(?:" + inner + ")")
	case kind != "(?!", repetition.MatchString(after):
		return nil, errNoForm
	}
	if start, err := Compile(before + "$"); err == nil && start.Anchored && len(start.Heads) == 1 && !start.Heads[0].Open {
		p, err := Compile(flags + before + strings.Repeat("()", countCaptures(inner)) + after) // later captures keep their numbers
		if err != nil || !p.Anchored || HasChoice(after) {
			return nil, errNoForm
		}
		p.Heads = nil
		p.Except, err = Compile(flags + before + "(?:" + inner + ")")
		return p, err
	}
	// The lookahead may be tried at several places of a path, so one exception would let too much pass.
	words, err := Compile("^(?:" + inner + ")")
	if err != nil || !isLast || words.Heads == nil || len(inner) > 100 || HasChoice(before) || slices.ContainsFunc(words.Heads, func(h Head) bool { return h.Text == "" }) {
		return nil, errNoForm
	}
	if changesCase.MatchString(strings.TrimPrefix(source, "(?i)")) || strings.Contains(inner, "^") || strings.Contains(inner, `\A`) { // the words depend on their place
		return nil, errNoForm
	}
	if strings.HasPrefix(flags+before, "(?i)") { // "Ab" and "ac" begin alike
		words.Heads = each(words.Heads, func(h *Head) { h.Text = strings.ToLower(h.Text) })
	}
	p, err := Compile(flags + before + "(?:" + strings.Join(notBeginning("", words.Heads), "|") + ")")
	if err == nil && (before == `/\.` || before == `(^|/)\.`) && !strings.Contains(inner, ".") {
		p.Unless = Must(flags + "/[.]" + grouped(inner))
	}
	return p, err
}

// notBeginning returns expressions for the texts that begin with a stem, and with none of the heads.
func notBeginning(stem string, heads []Head) (list []string) {
	var letters []string
	mayEnd := true
	for _, h := range heads {
		switch rest, ok := strings.CutPrefix(h.Text, stem); {
		case ok && rest == "" && h.Open:
			return nil
		case ok && rest == "":
			mayEnd = false
		case ok && !slices.Contains(letters, string([]rune(rest)[0])):
			letters = append(letters, string([]rune(rest)[0]))
		}
	}
	if list = []string{Quote(stem) + "."}; letters != nil {
		list[0] = Quote(stem) + "[^" + strings.ReplaceAll(regexp.QuoteMeta(strings.Join(letters, "")), "-", `\-`) + "]"
	}
	if mayEnd {
		list = append(list, Quote(stem)+`\z`)
	}
	for _, letter := range letters {
		list = append(list, notBeginning(stem+letter, heads)...)
	}
	return list
}

var lookarounds = []string{"(?!", "(?=", "(?<!", "(?<="}

// cutLookaround finds the first lookahead or lookbehind. Its kind is its opening, or "" if there is none.
func cutLookaround(source string) (before, kind, inner, after string) {
	start, level := -1, 0
	for i, depth := range signs(source) {
		if start >= 0 && source[i] == ')' && depth == level {
			return source[:start], kind, source[start+len(kind) : i], source[i+1:]
		}
		for _, opening := range lookarounds {
			if start < 0 && strings.HasPrefix(source[i:], opening) {
				start, level, kind = i, depth, opening
			}
		}
	}
	return source, "", "", ""
}

// HasChoice reports whether an expression has a "|" outside of parentheses.
func HasChoice(source string) bool {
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
			case inClass && c == '[' && namedClass.MatchString(source[i:]):
				i += len(namedClass.FindString(source[i:])) - 1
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
