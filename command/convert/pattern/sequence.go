package pattern

import (
	"regexp/syntax"
	"slices"
)

// sequence has expressions that follow each other and match a whole text. Assertions such as \b count as true, so it may match too much.
type sequence []*syntax.Regexp

func star(re *syntax.Regexp) *syntax.Regexp {
	return &syntax.Regexp{Op: syntax.OpStar, Sub: sequence{re}}
}

var anyCharacters = star(&syntax.Regexp{Op: syntax.OpAnyChar})

func literal(text string, flags syntax.Flags) sequence {
	if text == "" {
		return nil
	}
	return sequence{{Op: syntax.OpLiteral, Rune: []rune(text), Flags: flags}}
}

// wholePaths returns the paths in which a pattern finds a match.
func wholePaths(p *Pattern) (choices []sequence) {
	for _, s := range (sequence{p.tree.Simplify()}).toEnd() {
		choices = append(choices, s.toStart()...)
	}
	return choices
}

// toStart extends a match to the beginning of the path.
func (s sequence) toStart() (choices []sequence) {
	if len(s) == 0 { // an empty alternative
		return []sequence{{anyCharacters}}
	}
	switch first, rest := s[0], s[1:]; {
	case isAnchored(first):
		return []sequence{s}
	case first.Op == syntax.OpConcat, first.Op == syntax.OpCapture:
		return slices.Concat(first.Sub, rest).toStart()
	case first.Op == syntax.OpAlternate && slices.ContainsFunc(first.Sub, isAnchored): // as in "(^|/)"
		for _, sub := range first.Sub {
			choices = append(choices, slices.Concat(sequence{sub}, rest).toStart()...)
		}
		return choices
	}
	return []sequence{slices.Concat(sequence{anyCharacters}, s)}
}

// isAnchored reports whether an expression begins with "^" in all its alternatives.
func isAnchored(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return isAnchored(re.Sub[0])
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !isAnchored(sub) })
	}
	return re.Op == syntax.OpBeginText
}

// toEnd extends a match to the end of the path.
func (s sequence) toEnd() (choices []sequence) {
	switch rest, last := s[:len(s)-1], s[len(s)-1]; last.Op {
	case syntax.OpEndText:
		return []sequence{slices.Clip(rest)}
	case syntax.OpConcat, syntax.OpCapture:
		return slices.Concat(rest, last.Sub).toEnd()
	case syntax.OpAlternate:
		for _, sub := range last.Sub {
			choices = append(choices, slices.Concat(rest, sequence{sub}).toEnd()...)
		}
		return choices
	}
	return []sequence{slices.Concat(s, sequence{anyCharacters})}
}

// cut divides a sequence. Any text of the first part, followed by any text of the rest, is a text of the sequence.
type cut struct{ first, rest sequence }

// cuts returns all ways to divide the texts of a sequence in two.
func (s sequence) cuts() (cuts []cut) {
	isStar := func(i int) bool { return i >= 0 && i < len(s) && s[i].Op == syntax.OpStar }
	for i := range len(s) + 1 {
		if !isStar(i-1) && !isStar(i) { // a cut within a star includes those beside it
			cuts = append(cuts, cut{s[:i], s[i:]})
		}
		if i == len(s) {
			break
		}
		for _, c := range cutsWithin(s[i]) {
			cuts = append(cuts, cut{slices.Concat(s[:i], c.first), slices.Concat(c.rest, s[i+1:])})
		}
	}
	return cuts
}

// cutsWithin is cuts for one expression, but may leave out those at its beginning and its end.
func cutsWithin(re *syntax.Regexp) (cuts []cut) {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return sequence(re.Sub).cuts()
	case syntax.OpAlternate, syntax.OpQuest:
		for _, sub := range re.Sub {
			cuts = append(cuts, cutsWithin(sub)...)
		}
	case syntax.OpStar, syntax.OpPlus:
		more := sequence{star(re.Sub[0])}
		cuts = []cut{{sequence{re}, more}}
		for _, c := range cutsWithin(re.Sub[0]) {
			cuts = append(cuts, cut{slices.Concat(more, c.first), slices.Concat(c.rest, more)})
		}
	case syntax.OpLiteral:
		for i := 1; i < len(re.Rune); i++ {
			cuts = append(cuts, cut{literal(string(re.Rune[:i]), re.Flags), literal(string(re.Rune[i:]), re.Flags)})
		}
	}
	return cuts
}

// cutBeginning returns what follows a beginning in those texts that have it.
func cutBeginning(texts []sequence, beginning string) []sequence {
	for _, r := range beginning {
		var rests []sequence
		for _, s := range texts {
			for _, rest := range s.after(r) {
				if !slices.ContainsFunc(rests, rest.equal) {
					rests = append(rests, rest)
				}
			}
		}
		texts = rests
	}
	return texts
}

func (s sequence) equal(other sequence) bool {
	return slices.EqualFunc(s, other, (*syntax.Regexp).Equal)
}

// after returns what may follow a first character.
func (s sequence) after(r rune) (rests []sequence) {
	for i, re := range s {
		for _, rest := range restsOf(re, r) {
			rests = append(rests, slices.Concat(rest, s[i+1:]))
		}
		if needsText(re) {
			break
		}
	}
	return rests
}

func restsOf(re *syntax.Regexp, r rune) (rests []sequence) {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture, syntax.OpQuest:
		return sequence(re.Sub).after(r)
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			rests = append(rests, restsOf(sub, r)...)
		}
	case syntax.OpStar, syntax.OpPlus:
		for _, rest := range restsOf(re.Sub[0], r) {
			rests = append(rests, slices.Concat(rest, sequence{star(re.Sub[0])}))
		}
	case syntax.OpLiteral:
		if firstCharacters(re).has(r) {
			rests = append(rests, literal(string(re.Rune[1:]), re.Flags))
		}
	default:
		if firstCharacters(re).has(r) {
			rests = append(rests, nil)
		}
	}
	return rests
}

func needsText(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		return slices.ContainsFunc(re.Sub, needsText)
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !needsText(sub) })
	}
	return firstCharacters(re) != nil
}
