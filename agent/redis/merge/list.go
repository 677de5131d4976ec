package merge

import (
	"bytes"
	"slices"
)

// mergeLists merges two changes of a list. Neither its position nor its bytes identify an element, so
// it merges only changes that need no identity: one side has only appended, or both have only removed.
// Otherwise the later list wins.
func mergeLists(base, current, next []entry) (out []entry, lost bool) {
	for _, sides := range [...][2][]entry{{current, next}, {next, current}} {
		added, ok := appended(base, sides[1])
		if !ok {
			continue
		}
		before, other := count(base), count(sides[0])
		if slices.ContainsFunc(added, func(x entry) bool { return other[string(x.value)] > before[string(x.value)] }) {
			return next, true // both have added it, and may mean one element or two
		}
		return slices.Concat(sides[0], added), false
	}
	if len(count(base)) < len(base) || !isSubsequence(current, base) || !isSubsequence(next, base) {
		return next, true
	}
	kept := count(current)
	return slices.DeleteFunc(slices.Clone(next), func(x entry) bool { return kept[string(x.value)] == 0 }), false
}

// appended returns the elements that follow those of base, if the list begins with these.
func appended(base, list []entry) ([]entry, bool) {
	if len(list) < len(base) || !isSubsequence(base, list[:len(base)]) {
		return nil, false
	}
	return list[len(base):], true
}

// isSubsequence reports whether removing elements from whole can give part.
func isSubsequence(part, whole []entry) bool {
	for _, x := range whole {
		if len(part) > 0 && bytes.Equal(part[0].value, x.value) {
			part = part[1:]
		}
	}
	return len(part) == 0
}

// count returns how often a list has each value.
func count(list []entry) map[string]int {
	n := make(map[string]int, len(list))
	for _, x := range list {
		n[string(x.value)]++
	}
	return n
}
