package glob

import (
	"errors"
	"strings"
)

// ErrCostly is the error for a pattern that has spent its Budget.
var ErrCostly = errors.New("a pattern that takes this long to match is not supported")

// maxSteps is more than the comparison of a name with a sensible pattern takes.
const maxSteps = 1 << 16

// Match reports whether the whole name matches. A pattern that is made to take long matches nothing.
func Match(pattern, name string) bool { return new(Budget).match(pattern, name) }

// stepsPerByte is what each byte of a name adds to a Budget.
const stepsPerByte = 32

// Budget keeps the work of many comparisons in proportion to their names, whatever the pattern.
type Budget struct{ steps int }

// Match reports whether the whole name matches. The result is void if the budget is spent afterwards.
func (b *Budget) Match(pattern, name string) bool {
	b.steps -= stepsPerByte * len(name)
	return b.match(pattern, name)
}

// Within returns a budget of a fixed number of steps, for Compare.
func Within(steps int) Budget { return Budget{steps: maxSteps - steps} }

// Compare is Match for many patterns and one name, which adds nothing to the budget.
func (b *Budget) Compare(pattern, name string) bool {
	b.steps += stepsPerPattern
	return b.match(pattern, name) && !b.Spent()
}

// stepsPerPattern is what it costs to fetch a pattern from memory.
const stepsPerPattern = 8

// Left returns the steps that are not spent.
func (b *Budget) Left() int { return max(maxSteps-b.steps, 0) }

// Spent reports whether the last comparison took too long.
func (b *Budget) Spent() bool { return b.steps > maxSteps }

func (b *Budget) match(pattern, name string) bool {
	p, n := 0, 0
	star, next := -1, 0 // of the last *: where it stands, and the end of what it stands for
	for ; n < len(name) || p < len(pattern); b.steps++ {
		if b.Spent() {
			return false
		}
		if p < len(pattern) {
			if pattern[p] == '*' {
				if p == len(pattern)-1 {
					return true
				}
				star, next = p, n
				p++
				continue
			}
			if n < len(name) {
				ok, size := matchOne(pattern[p:], name[n])
				b.steps += size
				if ok {
					p, n = p+size, n+1
					continue
				}
			}
		}
		if star < 0 || next >= len(name) {
			return false
		}
		next++
		p, n = star+1, next
	}
	return true
}

// matchOne matches a byte with the first part of a pattern, and returns that part's length.
func matchOne(pattern string, b byte) (ok bool, size int) {
	switch pattern[0] {
	case '?':
		return true, 1
	case '[':
		return matchClass(pattern, b)
	case '\\':
		if len(pattern) > 1 {
			return pattern[1] == b, 2
		}
	}
	return pattern[0] == b, 1
}

// matchClass matches a class. One without an end goes to the end of the pattern.
func matchClass(pattern string, b byte) (ok bool, size int) {
	i := 1
	not := strings.HasPrefix(pattern[i:], "^")
	if not {
		i++
	}
	for ; i < len(pattern) && pattern[i] != ']'; i++ {
		if pattern[i] == '\\' && i+1 < len(pattern) {
			i++
			ok = ok || pattern[i] == b
			continue
		}
		from, to := pattern[i], pattern[i]
		if i+2 < len(pattern) && pattern[i+1] == '-' {
			to = pattern[i+2]
			i += 2
		}
		ok = ok || min(from, to) <= b && b <= max(from, to)
	}
	return ok != not, min(i+1, len(pattern))
}

// Prefix returns what every name that matches begins with.
func Prefix(pattern string) string {
	var b strings.Builder
	for i := 0; i < len(pattern) && !strings.ContainsRune("*?[", rune(pattern[i])); i++ {
		if pattern[i] == '\\' && i+1 < len(pattern) {
			i++
		}
		b.WriteByte(pattern[i])
	}
	return b.String()
}
