package nginx

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// The keys of geo, and those of a map with hostnames, are not tried in the order of the file: the most specific one counts.
// Both become maps whose lines are in that order.

// readGeo reads a block "geo" as a map for the client's address.
func readGeo(d *directive) *mapping {
	named := *d
	if len(d.Args) == 1 {
		named.Args = []string{"$remote_addr", d.Arg(0)}
	}
	m := &mapping{d: &named, uses: namesIn(named.Arg(0)), isOpaque: nameOf(named.Arg(0)) != "remote_addr" || len(d.Block) > maxRegexes}
	values := map[netip.Prefix]string{}
	for _, line := range d.Block {
		deleted, isNetwork := parseNetwork(line.Arg(0))
		switch n, ok := parseNetwork(line.Name); {
		case len(line.Args) != 1, strings.Contains(line.Arg(0), "$"): // such as ranges; a value has no variables
			m.isOpaque = true
		case line.Name == "default":
			m.otherwise = line.Arg(0)
			delete(values, allIPv4)
			delete(values, allIPv6)
		case line.Name == "delete" && isNetwork && deleted.Bits() > 0:
			delete(values, deleted)
		case ok && !n.Addr().Is4In6():
			values[n] = line.Arg(0)
		default: // such as proxy
			m.isOpaque = true
		}
	}
	if m.isOpaque {
		return m
	}
	depths := map[netip.Prefix]int{} // how many other networks contain each
	for n, value := range values {
		for bits := range n.Bits() {
			if _, isListed := values[netip.PrefixFrom(n.Addr(), bits).Masked()]; isListed {
				depths[n]++
			}
		}
		m.regexes = append(m.regexes, entry{test: test{network: n, isLiteral: true}, value: value})
	}
	// Networks of one depth do not overlap, so those with the same value can stand together.
	slices.SortFunc(m.regexes, func(a, b entry) int {
		return cmp.Or(depths[b.network]-depths[a.network], strings.Compare(a.value, b.value), a.network.Addr().Compare(b.network.Addr()))
	})
	return m
}

// asHostnames turns the keys of a map with hostnames into expressions. nginx looks a text up without its final dot, which $host never has.
func (rd *reader) asHostnames(m *mapping) {
	isOfHost := nameOf(m.d.Arg(0)) == "host"
	var names, whole []entry
	slices.SortStableFunc(m.literals, func(a, b entry) int { return compareNames(a.text, b.text) })
	for _, e := range m.literals {
		name := lowerASCII(e.text)
		m.isOpaque = m.isOpaque || name == "" || strings.HasSuffix(name, ".")
		if isOfHost && wildcardRank(name) == 0 {
			whole = append(whole, e)
			continue
		}
		source := "^" + strings.ReplaceAll(hostExpression(name), "[^/:]", ".") + `\.?$`
		if start, hasAnyEnd := strings.CutSuffix(name, "*"); hasAnyEnd {
			source = "^" + pattern.Quote(start) + "."
		}
		e.test = expressionTest(source, true)
		e.isLiteral = true
		names = append(names, e)
		delete(m.byKey, name)
	}
	for i := 0; i < len(m.regexes) && !isOfHost; i++ {
		e := &m.regexes[i]
		m.isOpaque = m.isOpaque || strings.LastIndex(e.text, `\Q`) > strings.LastIndex(e.text, `\E`) // it would quote what is appended
		stem, isAnchored := strings.CutSuffix(e.text, "$")
		if !isAnchored && endsInDot.MatchString(stem) && !pattern.HasChoice(stem) && !looksAround.MatchString(stem) { // that dot must not be the final one
			e.test = expressionTest(stem+".", e.ignoresCase)
			continue
		}
		if m.isOpaque = m.isOpaque || isAnchored && pattern.HasChoice(stem) || mayNoticeFinalDot(rd.patterns, stem, e.ignoresCase); isAnchored {
			e.test = expressionTest(stem+`\.?$`, e.ignoresCase)
		}
	}
	m.literals, m.regexes = whole, append(names, m.regexes...)
}

var endsInDot = regexp.MustCompile(`[\w)]\\\.$`)

var looksAround = regexp.MustCompile(`\$|\\[zZ]|\(\?<?[=!]`)

// mayNoticeFinalDot reports whether an expression may match a text and not that text with a final dot, or the other way round.
func mayNoticeFinalDot(patterns *pattern.Comparer, source string, ignoresCase bool) bool {
	if looksAround.MatchString(source) || hasInnerStart(source) {
		return true
	}
	source = strings.NewReplacer(`\\`, `\\`, `\b`, "", `\B`, "").Replace(strings.TrimPrefix(source, "^"))
	whole, err := pattern.FromPCRE("^/(?:"+source+")$", ignoresCase) // patterns are compared as those for paths
	return err != nil || whole.Matches("/") || patterns.Overlap(whole, patterns.Compiled(`\.$`))
}
