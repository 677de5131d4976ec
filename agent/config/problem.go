package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Problem is one error in the configuration.
type Problem struct {
	Origin
	Option string // path such as session.ttl; empty for a file that cannot be read
	Value  string // as written, hidden where it is a secret
	Rule   string // what would be right
}

// Error returns "web1.hcl:3: session.ttl = 30: add a unit, as in …" on one line.
func (p Problem) Error() string {
	var b strings.Builder
	if p.Source != "" && p.Source != defaultSource {
		b.WriteString(p.Origin.String() + ": ")
	}
	if p.Option != "" {
		b.WriteString(p.Option)
		if p.Value != "" {
			b.WriteString(" = " + p.Value)
		}
		b.WriteString(": ")
	}
	return b.String() + p.Rule
}

// Problems is every problem found, in the order of files and lines. As an error
// it reads one per line.
type Problems []Problem

func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// Without returns the problems that are not among the known ones.
func (ps Problems) Without(known Problems) Problems {
	isKnown := make(map[Problem]bool, len(known))
	for _, p := range known {
		isKnown[p] = true
	}
	return slices.DeleteFunc(slices.Clone(ps), func(p Problem) bool { return isKnown[p] })
}

func (ps Problems) sort() {
	slices.SortStableFunc(ps, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Origin.Source, b.Origin.Source), cmp.Compare(a.Origin.Line, b.Origin.Line), cmp.Compare(a.Option, b.Option))
	})
}

// Origin is where an option was set.
type Origin struct {
	Source string // a file's path, "flag -bind", "environment RONDEL_BIND" or "default"
	Line   int    // 0 where lines mean nothing
}

// String returns "web1.hcl:3" or "flag -bind".
func (o Origin) String() string {
	if o.Line == 0 {
		return o.Source
	}
	return fmt.Sprintf("%s:%d", o.Source, o.Line)
}

// Origins maps an option's path, such as session.ttl or service.shop.port, to
// the place that set the value in force.
type Origins map[string]Origin

// defaultSource is the source of options that are not set.
const defaultSource = "default"

// of returns the origin of the option itself or, failing that, of the nearest
// block around it.
func (o Origins) of(option string) Origin {
	for path := option; path != ""; path = parent(path) {
		if at, ok := o[path]; ok {
			return at
		}
	}
	return Origin{Source: defaultSource}
}

func (l *loader) problem(name string, value any, rule string) Problem {
	return Problem{Origin: l.origins.of(name), Option: name, Value: show(name, value), Rule: rule}
}

// fail reports an option that breaks a rule. The rule says what would be right.
func (l *loader) fail(name string, value any, rule string) {
	l.problems = append(l.problems, l.problem(name, value, rule))
}

// warn reports an option that works, but probably not as intended.
func (l *loader) warn(name string, value any, rule string) {
	l.warnings = append(l.warnings, l.problem(name, value, rule))
}

func parent(path string) string {
	i := strings.LastIndexByte(path, '.')
	if i < 0 {
		return ""
	}
	return path[:i]
}

func sortedKeys[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }
