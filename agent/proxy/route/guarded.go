package route

import (
	"path"
	"regexp/syntax"
	"slices"
	"strings"
)

// A rule for a path that leads out of the root through a link covers the real directory, by whichever link a client comes.
// Searching the root for links would take too long, so only the names that rules spell out are tried.

const (
	maxBeginnings = 64 // texts that a pattern is multiplied to
	maxClass      = 8  // characters in brackets that count as spelled out; Go turns (a|b) into [ab]
)

// guardedNames returns the names below a root that the routes' rules spell out, with the directories above them.
func guardedNames(entries []*Entry) []string {
	var paths []string
	var mappings []Mapping
	for _, e := range entries {
		if mappings = union(mappings, e.Mappings...); !e.HasRules() {
			continue
		}
		paths = append(paths, e.Prefix)
		for _, pattern := range e.Hide {
			paths = append(paths, pattern[:strings.IndexAny(pattern+"*", `*?[\`)])
		}
		if tree, _ := parsePattern(e.Pattern); tree != nil { // it has been checked
			texts, _ := beginningsOf(tree)
			paths = append(paths, texts...)
		}
	}
	var names []string
	for _, p := range paths {
		for _, m := range union(mappings, Mapping{}) {
			name := Mapping{Path: m.Dir, Dir: m.Path}.PathOf(path.Clean("/"+p) + "/")
			for name = path.Clean(name); name != "/"; name = path.Dir(name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// beginningsOf returns texts of which one begins each match of a pattern. With whole, each match is one of them.
func beginningsOf(re *syntax.Regexp) (texts []string, whole bool) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(re.Rune))}, true
		}
		return []string{string(re.Rune)}, true
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpBeginLine:
		return []string{""}, true
	case syntax.OpCharClass:
		for i := 0; i < len(re.Rune); i += 2 { // pairs of the first and last character
			for c := re.Rune[i]; c <= re.Rune[i+1]; c++ {
				if texts = append(texts, string(c)); len(texts) > maxClass {
					return []string{""}, false
				}
			}
		}
		return texts, true
	case syntax.OpCapture:
		return beginningsOf(re.Sub[0])
	case syntax.OpQuest:
		texts, whole = beginningsOf(re.Sub[0])
		return append(texts, ""), whole
	case syntax.OpAlternate:
		whole = true
		for _, sub := range re.Sub {
			more, isWhole := beginningsOf(sub)
			texts, whole = append(texts, more...), whole && isWhole
		}
		return texts, whole
	case syntax.OpConcat:
		return beginningsOfSequence(re.Sub)
	}
	return []string{""}, false
}

func beginningsOfSequence(parts []*syntax.Regexp) (texts []string, whole bool) {
	texts = []string{""}
	for _, part := range parts {
		ends, whole := beginningsOf(part)
		if len(texts)*len(ends) > maxBeginnings {
			return texts, false
		}
		var longer []string
		for _, text := range texts {
			for _, end := range ends {
				longer = append(longer, text+end)
			}
		}
		if texts = longer; !whole {
			return texts, false
		}
	}
	return texts, true
}

// Guarded returns the names below a root that rules spell out, with the directories above them. It is for all hosts and roots.
func (s *Site) Guarded() []string { return s.table.guarded() }
