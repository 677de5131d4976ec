package pattern

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// capture is a numbered group of a pattern, which Origins limits to some of its values.
type capture struct {
	*part
	number    int  // 0 if it cannot be limited
	takesRest bool // it is "(.*)" or "(.+)" at the end of the pattern
}

// capture describes a group. One that is repeated counts as any text, since its value is only that of the last round.
func (p *Pattern) capture(n int, comparer *Comparer) capture {
	around := pathTo(p.tree, n)
	if around == nil || slices.Contains(p.hiddenGroups, n) || slices.ContainsFunc(around, repeats) {
		return capture{part: &part{}}
	}
	inner := around[0].Sub[0]
	isOptional := slices.ContainsFunc(around, func(re *syntax.Regexp) bool { return re.Op != syntax.OpConcat && re.Op != syntax.OpCapture })
	isLast := !p.isLoose && p.tree.Op == syntax.OpConcat && p.tree.Sub[len(p.tree.Sub)-1] == around[0]
	return capture{part: newPart(inner, isOptional, comparer), number: n, takesRest: isLast && isGreedyDot(inner)}
}

// pathTo returns a capture and the expressions around it, from the inside out, or nil if there is no such capture.
func pathTo(re *syntax.Regexp, n int) []*syntax.Regexp {
	if re.Op == syntax.OpCapture && re.Cap == n {
		return []*syntax.Regexp{re}
	}
	for _, sub := range re.Sub {
		if inner := pathTo(sub, n); inner != nil {
			return append(inner, re)
		}
	}
	return nil
}

func repeats(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar || re.Op == syntax.OpPlus || re.Op == syntax.OpRepeat
}

// DoubtfulCaptures returns the numbers of those that PCRE may give other values. It ends a part such as "(.*)+" with an empty round,
// and RE2 does not. That changes the captures within the part. If the part may prefer the empty text, it also changes those that end later.
func (p *Pattern) DoubtfulCaptures() (numbers []int) {
	mayHaveShifted := false
	var walk func(re *syntax.Regexp, isWithin bool)
	walk = func(re *syntax.Regexp, isWithin bool) {
		hasEmptyRound := repeats(re) && re.Max != 1 && !needsText(re.Sub[0].Simplify())
		mayHaveShifted = mayHaveShifted || isWithin && (re.Op == syntax.OpAlternate || re.Flags&syntax.NonGreedy != 0)
		for _, sub := range re.Sub {
			walk(sub, isWithin || hasEmptyRound)
		}
		if re.Op == syntax.OpCapture && (isWithin || mayHaveShifted) {
			numbers = append(numbers, re.Cap)
		}
	}
	walk(p.tree, false)
	return numbers
}

// isGreedyDot reports whether an expression is ".*" or ".+".
func isGreedyDot(re *syntax.Regexp) bool {
	return (re.Op == syntax.OpStar || re.Op == syntax.OpPlus) && re.Flags&syntax.NonGreedy == 0 && re.Sub[0].Op == syntax.OpAnyChar
}

// limited returns the expression of the group's pattern, in which it has only these values.
func (g capture) limited(source string, values []string) string {
	if slices.Contains(values, anyValue) {
		return source
	}
	inner := strings.Join(values, "|")
	if !whole(inner).Matches("/") {
		source = withRequiredGroup(source, g.number)
	}
	if g.takesRest {
		inner = grouped(inner) + "$"
	}
	if strings.Contains(source, "(?i") { // it would narrow a class such as [^a-z]
		inner = "(?-i:" + inner + ")"
	}
	from, to := findGroup(source, g.number)
	return source[:from] + "(" + inner + source[to:]
}

// withRequiredGroup returns an expression in which a capture and the groups around it are not optional.
func withRequiredGroup(source string, n int) string {
	_, end := findGroup(source, n)
	required, tail := source[:end], source[end:]
	from, lowest := 0, 0
	for i, depth := range signs(tail) {
		if depth < lowest { // the bracket closes a group that began before the tail
			required += tail[from : i+1]
			from, lowest = len(tail)-len(strings.TrimLeft(tail[i+1:], "?")), depth
		}
	}
	return required + tail[from:]
}

// WithGroup returns the pattern with another expression in one of its captures, or nil if that is not possible.
func (p *Pattern) WithGroup(n int, inner string) *Pattern {
	from, to := findGroup(p.Text(), n)
	if to == 0 {
		return nil
	}
	changed, _ := Compile(p.Source[:from] + "(" + inner + p.Source[to:]) // nil if it is too large
	return changed
}

var captureOpening = regexp.MustCompile(`^\(([^?]|\?P?<\w)`)

func countCaptures(source string) (n int) {
	for i := range signs(source) {
		if captureOpening.MatchString(source[i:]) {
			n++
		}
	}
	return n
}

// findGroup returns the offsets of a capture's two brackets, or zeros if there is no such capture.
func findGroup(source string, n int) (from, to int) {
	around := 0
	for i, depth := range signs(source) {
		switch {
		case n > 0 && captureOpening.MatchString(source[i:]):
			n, from, around = n-1, i, depth
		case n == 0 && source[i] == ')' && depth == around:
			return from, i
		}
	}
	return 0, 0
}
