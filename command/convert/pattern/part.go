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
	parts    []*part // that it consists of: one after the other, or as alternatives
	isChoice bool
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
	if p.isChoice = re.Op == syntax.OpAlternate || re.Op == syntax.OpQuest; p.isChoice || re.Op == syntax.OpConcat || re.Op == syntax.OpCapture {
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

// valuesIn returns expressions for those texts of a sequence that the part matches, and perhaps for more of the part's. It returns nil if there are none.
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
	case p.comparer.Covers(p.texts, wanted):
		return []string{source}
	case p.parts == nil:
		return []string{anyValue}
	}
	if wanted.Matches("/") && p.texts.Matches("/") { // as when the part is optional
		values = append(values, "")
	}
	if p.isChoice {
		for _, own := range p.parts {
			if found := own.valuesIn(s); found != nil {
				values = append(values, own.sourceOf(found))
			}
		}
		return values
	}
	ways, ok := divide([]way{{rest: s}}, p.parts, make([]string, len(p.parts)))
	if !ok {
		return []string{anyValue}
	}
	for _, w := range ways {
		source = ""
		for i, own := range p.parts {
			source += own.sourceOf(w.values[i])
		}
		values = append(values, source)
	}
	return values
}

// sourceOf returns one expression for some of the part's values.
func (p *part) sourceOf(values []string) string {
	if slices.Contains(values, anyValue) {
		return p.source
	}
	return grouped(strings.Join(values, "|"))
}
