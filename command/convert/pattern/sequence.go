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

var (
	anyCharacters  = star(&syntax.Regexp{Op: syntax.OpAnyChar})
	finalLineBreak = &syntax.Regexp{Op: syntax.OpQuest, Sub: literal("\n", 0)}
)

func literal(text string, flags syntax.Flags) sequence {
	if text == "" {
		return nil
	}
	return sequence{{Op: syntax.OpLiteral, Rune: []rune(text), Flags: flags}}
}

// wholePaths returns the paths in which a pattern finds a match.
func wholePaths(p *Pattern) []sequence {
	if p.Anchored {
		return sequence{p.tree.Simplify()}.toEnd()
	}
	return sequence{anyCharacters, p.tree.Simplify()}.toEnd()
}

// toEnd extends a match to the end of the path.
func (s sequence) toEnd() (choices []sequence) {
	switch rest, last := s[:len(s)-1], s[len(s)-1]; last.Op {
	case syntax.OpEndText:
		return []sequence{slices.Concat(rest, sequence{finalLineBreak})}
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

// beginnings returns the texts with which those of a sequence begin.
func (s sequence) beginnings() []sequence {
	texts := []sequence{nil}
	for i, re := range s {
		for _, part := range beginningsOf(re) {
			texts = append(texts, slices.Concat(s[:i], part))
		}
	}
	return texts
}

func beginningsOf(re *syntax.Regexp) (texts []sequence) {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture, syntax.OpQuest:
		return sequence(re.Sub).beginnings()
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			texts = append(texts, beginningsOf(sub)...)
		}
	case syntax.OpStar, syntax.OpPlus:
		for _, part := range beginningsOf(re.Sub[0]) {
			texts = append(texts, slices.Concat(sequence{star(re.Sub[0])}, part))
		}
	case syntax.OpLiteral:
		for i := range re.Rune {
			texts = append(texts, literal(string(re.Rune[:i+1]), re.Flags))
		}
	default:
		texts = append(texts, sequence{re})
	}
	return texts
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

// cutEnd returns what comes before an end in those texts that have it.
func cutEnd(texts []sequence, end string) []sequence {
	backwards := []rune(end)
	slices.Reverse(backwards)
	return mirror(cutBeginning(mirror(texts), string(backwards)))
}

func mirror(texts []sequence) (mirrored []sequence) {
	for _, s := range texts {
		mirrored = append(mirrored, s.reversed())
	}
	return mirrored
}

func (s sequence) reversed() (backwards sequence) {
	for _, re := range slices.Backward(s) {
		own := &syntax.Regexp{Op: re.Op, Flags: re.Flags, Rune: slices.Clone(re.Rune), Sub: sequence(re.Sub).reversed()}
		if re.Op == syntax.OpLiteral {
			slices.Reverse(own.Rune)
		}
		backwards = append(backwards, own)
	}
	return backwards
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
