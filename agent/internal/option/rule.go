package option

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api/unit"
)

// Report receives an option that breaks a rule, its value, and the rule, which
// says what would be right.
type Report func(option string, value any, rule string)

// Check reports each option of the struct v that breaks the rule in its tag.
// The path of the struct comes before the names.
func Check(v reflect.Value, path string, report Report) {
	for _, f := range Fields(v.Type()) {
		value := reflect.Indirect(f.In(v))
		if f.rule == nil || !value.IsValid() {
			continue
		}
		if !f.rule.allows(value) {
			report(Join(path, f.Name), value.Interface(), "must be "+describe(f.rule.alternatives, value.Kind() == reflect.String))
		}
	}
}

// Respell gives each option with a choice of words the spelling of its rule, in the struct v and
// in its blocks. A value that means none of the words stays, for Check to report.
func Respell(v reflect.Value) {
	for _, f := range Fields(v.Type()) {
		switch value := f.In(v); {
		case f.Kind != Attribute:
			for i := range value.Len() {
				Respell(value.Index(i))
			}
		case f.rule != nil && value.Kind() == reflect.String:
			if word, _ := unit.Choose(value.String(), f.rule.alternatives...); word != value.String() {
				value.SetString(word)
			}
		}
	}
}

// rule is the tag of that name. It is read once, since each route has dozens.
type rule struct {
	alternatives []string
	ranges       [][2]int64 // the lowest and the highest value of each alternative, unless these are words
}

// newRule reads the rule of an option of type t. It returns nil if there is none.
func newRule(tag string, t reflect.Type) *rule {
	if tag == "" {
		return nil
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	r := &rule{alternatives: strings.Split(tag, "|")}
	if t.Kind() == reflect.String {
		return r
	}
	for _, a := range r.alternatives {
		low, high, ranged := strings.Cut(a, "..")
		if !ranged {
			high = low
		}
		r.ranges = append(r.ranges, [2]int64{number(t, low), number(t, high)})
	}
	return r
}

func (r *rule) allows(value reflect.Value) bool {
	if value.Kind() == reflect.String {
		return slices.Contains(r.alternatives, value.String())
	}
	return slices.ContainsFunc(r.ranges, func(in [2]int64) bool { return in[0] <= value.Int() && value.Int() <= in[1] })
}

func number(t reflect.Type, text string) int64 {
	v := reflect.New(t).Elem()
	if err := parse(v, text); err != nil {
		panic("rule with " + text + ": " + err.Error()) // a test checks all options
	}
	return v.Int()
}

// describe writes the alternatives of a rule for people; words are quoted.
func describe(alternatives []string, words bool) string {
	var out []string
	for _, a := range alternatives {
		switch low, high, ranged := strings.Cut(a, ".."); {
		case ranged:
			out = append(out, fmt.Sprintf("between %s and %s", low, high))
		case !words:
			out = append(out, a)
		case a != "":
			out = append(out, strconv.Quote(a))
		}
	}
	last := out[len(out)-1]
	switch {
	case len(out) > 1:
		return strings.Join(out[:len(out)-1], ", ") + " or " + last
	case words:
		return last + " in this version"
	}
	return last
}
