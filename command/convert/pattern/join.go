package pattern

import (
	"regexp"
	"strings"
)

// Both returns a pattern for the paths within that match a and b, or nil if it finds none. It has the captures of b, or
// if b has none, perhaps those of a.
func (c *Comparer) Both(within, a, b *Pattern) *Pattern {
	if a == nil || c.Covers(a, within, b) {
		return b
	}
	first, second := grouped(a.Source), grouped(b.Source)
	var sources []string
	if b.NumSubexp() > 0 {
		first = withoutCaptures(first)
		sources = []string{first + ".*?" + second, "^(?:" + strings.TrimPrefix(first, "^") + ".*?)??" + second}
		if stem, ok := strings.CutSuffix(strings.TrimSuffix(second, "$"), ".*)"); ok {
			sources = append(sources, stem+".*"+first+")")
			if longer, ok := strings.CutPrefix(first, strings.TrimSuffix(stem, "(")); ok { // "^/a/b" and "^/a(.*)"
				sources = append(sources, stem+longer+".*)")
			}
		}
	} else {
		sources = []string{first + ".*" + second, second + ".*" + first, "^(?:" + strings.TrimPrefix(first, "^") + ".*)?" + second}
	}
	if tail, ok := afterAnyText(b.Source); ok {
		sources = append(sources, first+".*"+tail)
	} else if tail, ok := afterAnyText(a.Source); ok && b.NumSubexp() == 0 {
		sources = append(sources, second+".*"+tail)
	}
	if rest, ok := strings.CutPrefix(second, "[^/]"); ok { // that may be the last character of a prefix
		sources = append(sources, first+"(?:.*?[^/])??"+rest)
	}
	if rest, ok := strings.CutPrefix(second, "/"); ok { // that may be the final slash of a prefix
		sources = append(sources, first+"(?:.*?/)??"+rest)
	}
	if rest, ok := strings.CutPrefix(b.Source, "(?i)/"); ok {
		sources = append(sources, first+"(?:.*?/)??(?i:"+rest+")")
	}
	if rest, ok := strings.CutPrefix(b.Source, "(?i)"+a.Source); ok { // only what follows a prefix ignores case
		sources = append(sources, a.Source+"(?i:"+rest+")")
	}
	for _, source := range sources {
		if p, err := Compile(source); err == nil && len(source) <= maxSource && (b.NumSubexp() == 0 || p.NumSubexp() == b.NumSubexp()) &&
			c.Covers(p, within, a, b) && c.Covers(a, within, p) && c.Covers(b, within, p) {
			return p
		}
	}
	return nil
}

var anyText = regexp.MustCompile(`^(\(\?i\))?\^/?\.[*+]([^?+])`)

// afterAnyText returns "[.]js$" for "^.+[.]js$", in a form that can be joined with others.
func afterAnyText(source string) (tail string, ok bool) {
	return grouped(anyText.ReplaceAllString(source, "$1$2")), anyText.MatchString(source)
}

var optionalGroup = regexp.MustCompile(`^(\^[\w/-]*\([^()]*\))\?([^?].*)`)

// WithOptionalGroup returns "^/a/(b/)(.*)" for "^/a/(b/)?(.*)", which captures the same in the paths that it matches.
// It returns nil for a pattern of another form.
func (p *Pattern) WithOptionalGroup() *Pattern {
	parts := optionalGroup.FindStringSubmatch(p.Source)
	if parts == nil || HasChoice(p.Source) {
		return nil
	}
	narrow, _ := Compile(parts[1] + parts[2]) // nil if it is invalid
	return narrow
}

// AtStart returns a pattern that captures the same as p in the paths within, and does not search for its match. It
// returns nil if a match may begin later in one of them.
func (c *Comparer) AtStart(within, p *Pattern) *Pattern {
	source := p.Source
	if _, second, isJoined := strings.Cut(source, ".*?)??"); isJoined { // by Both
		source = second
	} else if p.Anchored && !strings.Contains(source, ".*?") {
		return p
	}
	first, err := Compile("^" + grouped(strings.TrimPrefix(source, "^")))
	if err != nil || first.NumSubexp() != p.NumSubexp() || !c.Covers(first, within, p) {
		return nil
	}
	return first
}

func isOneGroup(source string) bool {
	for i, depth := range signs(source) {
		if depth == 0 && i > 0 {
			return i == len(source)-1
		}
	}
	return false
}

// withoutCaptures returns an expression whose groups, except for named ones, capture nothing.
func withoutCaptures(source string) string {
	var b strings.Builder
	from := 0
	for i := range signs(source) {
		if source[i] == '(' && !strings.HasPrefix(source[i:], "(?") {
			b.WriteString(source[from:i] + "(?:")
			from = i + 1
		}
	}
	return b.String() + source[from:]
}

// grouped returns an expression that can be joined with others.
func grouped(source string) string {
	if rest, folds := strings.CutPrefix(source, "(?i)"); folds {
		return "(?i:" + rest + ")"
	}
	if HasChoice(source) {
		return "(?:" + source + ")"
	}
	return source
}

// Capturing returns a pattern for the paths with a prefix that match p, or nil if it finds none. Its first capture is what follows the prefix.
func (c *Comparer) Capturing(prefix string, p *Pattern) *Pattern {
	start := Prefix(prefix)
	if tail, ok := strings.CutPrefix(p.Text(), start.Source+"("); ok && (strings.HasSuffix(tail, ".*)") || strings.HasSuffix(tail, "$)")) && isOneGroup("("+tail) {
		return p
	}
	tails := []string{".*"}
	if p != nil {
		end := ".*"
		if strings.HasSuffix(p.Source, "$") {
			end = ""
		}
		tails = append(tails, strings.TrimPrefix(p.Source, start.Source)+end, ".*"+grouped(p.Source)+end)
	}
	for _, tail := range tails {
		if found, err := Compile(start.Source + "(" + tail + ")"); err == nil && c.Covers(found, start, p) && c.Covers(p, found) {
			return found
		}
	}
	return nil
}

// Some returns a pattern for the usual ones among the paths within that match a and the anchored b, or nil.
func (c *Comparer) Some(within, a, b *Pattern) *Pattern {
	if a == nil || a.Anchored {
		return nil
	}
	p, err := Compile(grouped(b.Source) + ".*" + grouped(a.Source))
	if err != nil || len(p.Source) > maxSource || !c.Overlap(within, p) {
		return nil
	}
	return p
}
