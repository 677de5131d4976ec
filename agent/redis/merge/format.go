package merge

import (
	"bytes"
	"slices"
	"strings"
)

// format splits values into entries.
type format interface {
	isValid(value []byte) bool
	// split returns the entries of a valid value. It reports false for a value that has none.
	split(value []byte) (e entries, ok bool)
	join(e entries) []byte
	// inner is the format of the entries' values.
	inner() format
}

var formats = [...]format{json{}, phpSession{}, phpValue{}, phpString{phpValue{}}, phpString{json{}}}

// formatOf returns the format that splits all the values, and their entries. It returns nil if there is
// none, as for counters and flags.
func formatOf(values ...[]byte) (format, []entries) {
	for _, f := range formats {
		var all []entries
		for _, value := range values {
			if len(value) > MaxBytes || !f.isValid(value) {
				break
			}
			if e, ok := f.split(value); ok {
				all = append(all, e)
			}
		}
		if len(all) == len(values) {
			return f, all
		}
	}
	return nil, nil
}

// entries are the parts of a value.
type entries struct {
	isList bool
	class  string // The start of a PHP object, which names its class.
	all    []entry
}

type entry struct {
	key     string // The key as the format writes it. Elements of a JSON list have none.
	value   []byte
	isIndex bool // The key is an integer in a PHP array, and may be no more than a position.
}

// byKey returns the values by their keys.
func (e entries) byKey() map[string][]byte {
	m := make(map[string][]byte, len(e.all))
	for _, x := range e.all {
		m[x.key] = x.value
	}
	return m
}

// Equal reports whether two values differ in no more than spaces and the order of their keys.
func Equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	f, _ := formatOf(a, b)
	return f != nil && equal(f, a, b, 0)
}

func equal(f format, a, b []byte, level int) bool {
	if same := bytes.Equal(a, b); same || level == mostLevels {
		return same
	}
	x, isSplit := f.split(a)
	y, isToo := f.split(b)
	if !isSplit || !isToo || x.class != y.class || x.isList != y.isList {
		return false
	}
	for _, all := range [...][]entry{x.all, y.all} {
		slices.SortStableFunc(all, func(p, q entry) int { return strings.Compare(p.key, q.key) })
	}
	return slices.EqualFunc(x.all, y.all, func(p, q entry) bool {
		return p.key == q.key && equal(f.inner(), p.value, q.value, level+1)
	})
}
