package unit

import (
	"errors"
	"strings"
)

var separators = strings.NewReplacer("-", "", "_", "", " ", "")

// synonyms maps a word to another one with the same meaning.
var synonyms = map[string]string{
	"true": "on", "yes": "on", "t": "on", "1": "on",
	"false": "off", "no": "off", "f": "off", "0": "off",
	"warning": "warn", "err": "error",
}

// Choose returns the choice that text means. Case, hyphens, underscores and spaces do not matter,
// and "true" and "false" stand for "on" and "off". If there is none, it returns text and false.
func Choose[T ~string](text string, choices ...T) (T, bool) {
	word := fold(text)
	for _, choice := range choices {
		if fold(string(choice)) == word {
			return choice, true
		}
	}
	return T(text), false
}

func fold(word string) string {
	word = strings.ToLower(strings.TrimSpace(word))
	if other, ok := synonyms[word]; ok {
		return other
	}
	if word == "" {
		return ""
	}
	return word[:1] + separators.Replace(word[1:]) // a hyphen in front is a sign
}

// ParseBool reads true, yes, on or 1 and their opposites, in any case.
func ParseBool(text string) (bool, error) {
	word, ok := Choose(text, "on", "off")
	if !ok {
		return false, errors.New("must be true or false")
	}
	return word == "on", nil
}
