package pattern

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// sourcesOf returns expressions without captures for those texts that have only the allowed characters.
func sourcesOf(texts []sequence, allowed characters) (choices []string) {
	for _, s := range texts {
		if choice, ok := s.source(allowed); ok && !slices.Contains(choices, choice) {
			choices = append(choices, choice)
		}
	}
	return choices
}

func (s sequence) source(allowed characters) (source string, ok bool) {
	for i, re := range s {
		if i > 0 && re.Op == syntax.OpStar && re.Equal(s[i-1]) { // it adds nothing
			continue
		}
		part, ok := sourceOfPart(re, allowed)
		if !ok {
			return "", false
		}
		source += part
	}
	return source, true
}

var repetitions = map[syntax.Op]string{syntax.OpStar: "*", syntax.OpPlus: "+", syntax.OpQuest: "?"}

func sourceOfPart(re *syntax.Regexp, allowed characters) (source string, ok bool) {
	switch {
	case repetitions[re.Op] != "":
		source, ok = sourceOfPart(re.Sub[0], allowed)
		if source == "" {
			return "", ok || re.Op != syntax.OpPlus
		}
		if !isOneCharacter(re.Sub[0]) {
			source = "(?:" + source + ")"
		}
		return source + repetitions[re.Op], true
	case re.Op == syntax.OpAlternate:
		var choices []sequence
		for _, sub := range re.Sub {
			choices = append(choices, sequence{sub})
		}
		sources := sourcesOf(choices, allowed)
		return grouped(strings.Join(sources, "|")), sources != nil
	case isOneCharacter(re):
		return firstCharacters(re).within(allowed).source()
	case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase != 0 && allowed.isDot():
		return "(?i:" + Quote(strings.ToLower(string(re.Rune))) + ")", true
	case re.Op == syntax.OpLiteral:
		var letters sequence
		for _, r := range re.Rune {
			letters = append(letters, literal(string(r), re.Flags)...)
		}
		return letters.source(allowed)
	}
	return sequence(re.Sub).source(allowed)
}

func isOneCharacter(re *syntax.Regexp) bool {
	return firstCharacters(re) != nil && (re.Op != syntax.OpLiteral || len(re.Rune) == 1)
}
