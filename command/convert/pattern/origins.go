package pattern

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var wholePath = Must("^(/.*)$")

// Below returns a pattern for at least those paths with a prefix that match p, or nil if it would be too long.
func Below(prefix string, p *Pattern) *Pattern { return wholePath.Origins("${1}", prefix, p) }

// HostName is a variable for a template of Origins. Its text has no slash, and begins with no dot.
const HostName = "${host}"

var hostName = Must(`[^/.][^/]*`)

var variable = regexp.MustCompile(`\$\{([^}]*)\}`)

// Origins reads a rewrite backwards. It returns a pattern for the paths that match p, and whose new path may begin with a prefix
// and match a target. It matches all of them, and perhaps more. The result is nil if the expression would be too long.
//
// The new path is a template such as "/new/${1}.html". A variable that is neither a capture of p nor HostName may have any text.
func (p *Pattern) Origins(template, prefix string, target *Pattern) *Pattern {
	var groups []capture
	var parts []*part
	comparer := &Comparer{}
	for _, found := range variable.FindAllStringSubmatch(template, -1) {
		n, _ := strconv.Atoi(found[1]) // otherwise 0, which is no capture
		g := p.capture(n, comparer)
		if found[0] == HostName {
			g.part = newPart(hostName.tree, false, comparer)
		}
		groups, parts = append(groups, g), append(parts, g.part)
	}
	texts := variable.Split(template, -1)
	var ways []way
	for _, below := range cutBeginning(wholePaths(target), prefix) {
		for _, rest := range cutBeginning([]sequence{slices.Concat(literal(prefix, 0), below)}, texts[0]) {
			ways = append(ways, way{rest: rest})
		}
	}
	ways, ok := divide(ways, parts, texts[1:])
	if !ok {
		return nil
	}
	var found []*Pattern
	for _, w := range slices.Backward(ways) { // the last ones give the first captures the most text, as a match does
		if next := p.withValues(groups, w.values); found == nil || !comparer.Covers(found[len(found)-1], next) {
			found = append(found, next)
		}
	}
	return Union(found)
}

// withValues returns the pattern with these values in its groups, or nil if that is too large.
func (p *Pattern) withValues(groups []capture, values [][]string) *Pattern {
	source := p.Source
	for n := p.NumSubexp(); n > 0; n-- { // a new value has no groups, which changes the numbers of later ones
		if i := slices.IndexFunc(groups, func(g capture) bool { return g.number == n }); i >= 0 {
			source = groups[i].limited(source, values[i])
		}
	}
	limited, _ := Compile(source)
	return limited
}

// Nothing matches no path.
var Nothing = Must(`[^\s\S]`)

// Union returns a pattern that matches where one of the others does, or nil if it would be too long. It ignores Except.
func Union(list []*Pattern) *Pattern {
	var sources []string
	for _, p := range list {
		if p == nil {
			return nil
		}
		if source := alternative(p.Source); !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	switch source := strings.Join(sources, "|"); {
	case len(source) > maxSource:
		return nil
	case len(sources) == 0:
		return Nothing
	case len(sources) == 1:
		return list[0]
	default:
		all, _ := Compile(source) // nil if it is too large
		return all
	}
}

// alternative returns an expression whose flags do not reach the next alternative.
func alternative(source string) string {
	if strings.Contains(source, "(?i)") {
		return "(?:" + source + ")"
	}
	return source
}
