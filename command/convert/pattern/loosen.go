package pattern

import (
	"regexp"
	"slices"
	"strings"
)

// Loosen returns a pattern that matches at least what an expression without a form in RE2 does. Its captures keep their numbers.
func Loosen(source string, ignoreCase bool) *Pattern {
	l := newLexer(source, ignoreCase, false)
	for l.rest != "" && !l.isBroken {
		l.nextLoosely()
	}
	if l.isBroken || len(source) > maxSource {
		return literalStart(source, ignoreCase)
	}
	tokens := l.tokens
	for _, kinds := range [][]kind{{formless}, {formless, high, wide}} { // the second is for an expression that counts bytes
		var hidden []int
		l.tokens, hidden = withoutLookarounds(withAnyText(tokens, kinds))
		l.isBroken = false
		l.joinHighBytes()
		if p, err := fromTokens(l.tokens, ignoreCase); err == nil && !l.isBroken && !p.MayMatchLess {
			p.isLoose, p.hiddenGroups = true, hidden
			return p
		}
	}
	return literalStart(source, ignoreCase)
}

// formlessPart finds a class, an escape, or a reference to a group. Its match must not be shorter than the part is for PCRE.
var formlessPart = regexp.MustCompile(`^(?s:` + strings.Join([]string{
	`\[\^?\]?(\[:\^?[a-z]+:\]|\\[^QEc]|[^\]\\])*\]`,
	`\\[gkopP](\{[^}]*\}|<[^>]*>|'[^']*')`,
	`\\(g[+-]?)?\d+`,
	`\\[cpP].`,
	`\\[hvCGHKNRSVX]`,
	`\(\?(R|[+-]?\d+|(&|P[=>])\w+)\)`,
}, "|") + ")")

// nextLoosely is next for more forms. Atomic groups and possessive quantifiers become plain ones, since they only keep a match from going back.
func (l *lexer) nextLoosely() {
	rest, count := l.rest, len(l.tokens)
	switch {
	case strings.HasPrefix(rest, "(?>"):
		l.take(len("(?>"))
		l.add("(?:", group)
	case rest[0] == '+' && count > 0 && l.tokens[count-1].kind == quantifier:
		l.take(1)
	default:
		l.next()
	}
	if part := formlessPart.FindString(rest); l.isBroken && part != "" {
		l.rest, l.tokens, l.isBroken = rest[len(part):], l.tokens[:count], false
		l.add(part, formless)
	}
}

// withAnyText replaces each row of tokens of some kinds, with their quantifiers, by ".*".
func withAnyText(tokens []token, kinds []kind) (loose []token) {
	isInText := false
	for _, t := range tokens {
		isReplaced := slices.Contains(kinds, t.kind) || isInText && t.kind == quantifier
		if !isReplaced {
			loose = append(loose, t)
		} else if !isInText {
			loose = append(loose, token{".", wide}, token{"*", quantifier})
		}
		isInText = isReplaced
	}
	return loose
}

// withoutLookarounds leaves only an empty group for each capture within them. hidden has the numbers of those that can have a value.
func withoutLookarounds(tokens []token) (loose []token, hidden []int) {
	for len(tokens) > 0 {
		t := tokens[0]
		if tokens = tokens[1:]; !slices.Contains(lookarounds, t.text) {
			loose = append(loose, t)
			continue
		}
		end, _ := edgeOfGroup(slices.All(tokens), "(", len(tokens))
		for range countCaptures(textOf(tokens[:end])) {
			if loose = append(loose, token{"(", group}, token{")", group}); strings.HasSuffix(t.text, "=") {
				hidden = append(hidden, countCaptures(textOf(loose)))
			}
		}
		if tokens = tokens[min(end+1, len(tokens)):]; len(tokens) > 0 && tokens[0].kind == quantifier {
			tokens = tokens[1:]
		}
	}
	return loose, hidden
}

// hidesSigns finds the forms of PCRE in which signs does not know what is special.
var hidesSigns = regexp.MustCompile(`\\[QEc]|\[\^?\]|\(\?(#|[a-zA-Z^]*x)`)

// literalStart returns a pattern for the literal text that an anchored expression begins with.
func literalStart(source string, ignoreCase bool) *Pattern {
	isUnclear := hidesSigns.MatchString(source)
	mayChoose := HasChoice(source) || isUnclear && strings.Contains(source, "|")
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
