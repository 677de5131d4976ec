package route

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// A match takes time in proportion to the pattern's size and the text's length. These limits bound both.
const (
	maxPattern     = 4 << 10 // bytes
	maxPatternSize = 10_000  // instructions, with repetitions such as {100} written out
	maxPatterns    = 1000    // in all routes, with the blocks "when"

	// MaxPatternWork is how many bytes of one request's path the patterns are matched against. A path counts once
	// for each way to read it, and again for each of its dot segments.
	MaxPatternWork = 32 << 10

	// loopWork is the largest product of size and length for an event loop. It takes up to 2 ms.
	loopWork = 100_000
)

// anyByte lets "." match a newline, by which a path would otherwise avoid a rule.
const anyByte = "(?s)"

// checkPattern returns the rule that a pattern breaks, or "". The rule does not quote it, since it may be a secret.
func checkPattern(pattern string) string {
	if len(pattern) > maxPattern {
		return fmt.Sprintf("is longer than %d bytes", maxPattern)
	}
	tree, err := syntax.Parse(anyByte+pattern, syntax.Perl)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		if slices.ContainsFunc([]string{"(?!", "(?=", "(?<!", "(?<="}, func(s string) bool { return strings.HasPrefix(bad.Expr, s) }) {
			return "has a lookahead or lookbehind, which RE2 lacks: write the exception as a route with a lower order"
		}
		return "must be a regular expression of RE2: " + bad.Code.String()
	}
	if size(tree) > maxPatternSize {
		return fmt.Sprintf("has more than %d parts, with its repetitions written out", maxPatternSize)
	}
	return ""
}

// sizeOf returns the size of a pattern, or 0 for none.
func sizeOf(pattern string) int {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || pattern == "" {
		return 0
	}
	return size(tree)
}

// size estimates the instructions of a pattern without compiling it.
func size(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += size(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}

// checkMatching checks the options that choose among the requests below a route's path. It returns how many
// captures the pattern has.
func (r *Route) checkMatching(report option.Report, at string) (captures int) {
	r.When.check(report, at+".when")
	if r.Order != 0 && !r.IsConditional() {
		report(at+".order", r.Order, "has no effect without pattern or when: the longest path comes first")
	}
	if r.Exact && slices.ContainsFunc(r.Paths(), func(p string) bool { return withoutStar(p) != p }) {
		report(at+".path", r.Path, `cannot end in "/*" with exact`)
	}
	if r.Pattern == "" {
		return 0
	}
	if rule := checkPattern(r.Pattern); rule != "" {
		report(at+".pattern", r.Pattern, rule)
		return maxCapture // one problem is enough
	}
	return regexp.MustCompile(r.Pattern).NumSubexp()
}

// checkPatternCount reports the route with which there are too many patterns and conditions.
func checkPatternCount(routes []Route, report option.Report) {
	n := 0
	for i := range routes {
		r := &routes[i]
		if r.IsConditional() {
			n += max(1, len(r.When.patterns())+min(len(r.Pattern), 1))
		}
		if n > maxPatterns {
			report("route."+r.Name, nil, fmt.Sprintf("makes more than %d patterns and conditions in all routes: a path, also an exact one, costs much less", maxPatterns))
			return
		}
	}
}

// compiled has the patterns and conditions of a table, each one once.
type compiled struct {
	patterns map[string]*regexp.Regexp
	whens    map[string]*Condition
}

// never stands for an invalid pattern: checks build tables of routes whose problems they have reported.
var never = regexp.MustCompile(`[^\s\S]`)

func (c *compiled) pattern(text string) *regexp.Regexp {
	if text == "" || c.patterns[text] != nil {
		return c.patterns[text]
	}
	if c.patterns == nil {
		c.patterns = map[string]*regexp.Regexp{}
	}
	if c.patterns[text] = never; checkPattern(text) == "" {
		c.patterns[text] = regexp.MustCompile(anyByte + text)
	}
	return c.patterns[text]
}

func (c *compiled) condition(w *When) *Condition {
	key := w.key()
	if key == "" || c.whens[key] != nil {
		return c.whens[key]
	}
	if c.whens == nil {
		c.whens = map[string]*Condition{}
	}
	c.whens[key] = newCondition(w, c)
	return c.whens[key]
}

func (c *compiled) conditions() []*Condition { return slices.Collect(maps.Values(c.whens)) }
