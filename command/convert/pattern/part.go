package pattern

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// part is an expression within a pattern. It says which of a target's texts it can match.
type part struct {
	source   string   // matches at least the same texts, and has no groups
	texts    *Pattern // the same, or nil for any text
	allowed  characters
	parts    []*part // that it consists of, one after the other
	comparer *Comparer
	known    map[string][]string // the results of valuesIn
}

// anyValue stands in a list of values for all that a part can match. A value with the same source means the same.
const anyValue = ".*"

// newPart describes an expression. If it is optional, it also has the empty text.
func newPart(re *syntax.Regexp, isOptional bool, comparer *Comparer) *part {
	p := &part{allowed: charactersOf(re), comparer: comparer, known: map[string][]string{}}
	p.source, _ = sequence{re.Simplify()}.source(allCharacters) // if it matches nothing, the empty text does no harm
	if p.texts = whole(p.source); isOptional {
		p.texts = whole(p.source + "|")
	}
	if re.Op == syntax.OpConcat {
		for _, sub := range re.Sub {
			p.parts = append(p.parts, newPart(sub, false, comparer))
		}
	}
	return p
}

// whole returns a pattern for the whole texts of an expression, or nil if it is too large. Each follows a slash, since a Comparer knows only paths.
func whole(source string) *Pattern {
	p, _ := Compile("^/(?:" + source + `)\z`)
	return p
}

// valuesIn returns expressions for at least those texts of a sequence that the part matches, or nil if there are none.
func (p *part) valuesIn(s sequence) []string {
	if p.texts == nil {
		return []string{anyValue}
	}
	source, ok := s.source(p.allowed)
	if !ok {
		return nil
	}
	if _, isKnown := p.known[source]; !isKnown {
		p.known[source] = p.findValues(s, source)
	}
	return p.known[source]
}

func (p *part) findValues(s sequence, source string) (values []string) {
	wanted := whole(source)
	isOpen := func(h Head) bool { return h.Open }
	if p.texts.Heads != nil && !slices.ContainsFunc(p.texts.Heads, isOpen) { // such as "css|js"
		for _, h := range p.texts.Heads {
			if wanted.Matches(h.Text) {
				values = append(values, Quote(h.Text[1:]))
			}
		}
		if len(values) == len(p.texts.Heads) {
			return []string{anyValue}
		}
		return values
	}
	switch {
	case !p.comparer.Overlap(wanted, p.texts):
		return nil
	case p.comparer.Covers(wanted, p.texts):
		return []string{anyValue}
	case p.parts == nil || p.comparer.Covers(p.texts, wanted):
		return []string{source}
	}
	ways, ok := divide([]way{{rest: s}}, p.parts, make([]string, len(p.parts)))
	if !ok {
		return []string{source}
	}
	if wanted.Matches("/") && p.texts.Matches("/") { // as when the part is optional
		values = append(values, "")
	}
	for _, w := range ways {
		values = append(values, p.joined(w.values))
	}
	return values
}

// joined returns an expression with these values for the part's own parts.
func (p *part) joined(values [][]string) (source string) {
	for i, own := range p.parts {
		if slices.Contains(values[i], anyValue) {
			source += own.source
		} else {
			source += grouped(strings.Join(values[i], "|"))
		}
	}
	return source
}
