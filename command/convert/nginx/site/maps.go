package site

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Map is a block "map" or "geo".
type Map struct {
	Directive  *Directive
	Literals   []Entry
	ByKey      map[string]string // their values, by the key in lower case
	Values     map[string]bool   // the same
	Regexes    []Entry
	Otherwise  string
	uses       []string // the variables in its key and its values
	IsVolatile bool
	IsOpaque   bool // some of its lines cannot be read
}

type Entry struct {
	Test
	Value string
}

const (
	MaxEntries = 64     // lines of a map that each need routes of their own
	maxRegexes = 10_000 // of a map
	MaxMaps    = 64     // that a request consults; they may refer to each other
)

func (rd *reader) readMap(d *Directive) *Map {
	m := &Map{Directive: d, ByKey: map[string]string{}, Values: map[string]bool{}, uses: tmpl.NamesIn(d.Arg(0))}
	hasHostnames := false
	for _, line := range d.Block {
		m.uses = append(m.uses, tmpl.NamesIn(line.Arg(0))...)
		source, isRegex := strings.CutPrefix(line.Name, "~")
		source, ignoresCase := strings.CutPrefix(source, "*")
		switch {
		case line.Name == "volatile" && line.Args == nil:
			m.IsVolatile = true
		case line.Name == "hostnames" && line.Args == nil && m.Literals == nil:
			hasHostnames = true
		case line.Name == "default":
			m.Otherwise = line.Arg(0)
		case line.Name == "include", line.Args == nil, len(m.Regexes) >= maxRegexes:
			m.IsOpaque = true
		case isRegex:
			m.Regexes = append(m.Regexes, Entry{Test: ExpressionTest(source, ignoresCase), Value: line.Arg(0)})
		default:
			key := strings.TrimPrefix(line.Name, `\`)
			m.Literals = append(m.Literals, Entry{Test: Test{Text: key, IgnoresCase: true}, Value: line.Arg(0)})
			m.ByKey[LowerASCII(key)], m.Values[line.Arg(0)] = line.Arg(0), true
		}
	}
	if m.uses = Unique(m.uses); hasHostnames {
		rd.asHostnames(m)
	}
	return m
}

// readGeo reads a block "geo" as a map for the client's address. The most specific network counts, so that comes first.
func readGeo(d *Directive) *Map {
	named := *d
	if len(d.Args) == 1 {
		named.Args = []string{"$remote_addr", d.Arg(0)}
	}
	m := &Map{Directive: &named, uses: tmpl.NamesIn(named.Arg(0)), IsOpaque: tmpl.NameOf(named.Arg(0)) != "remote_addr" || len(d.Block) > maxRegexes}
	values := map[netip.Prefix]string{}
	for _, line := range d.Block {
		deleted, isNetwork := ParseNetwork(line.Arg(0))
		switch n, ok := ParseNetwork(line.Name); {
		case len(line.Args) != 1, strings.Contains(line.Arg(0), "$"): // such as ranges; a value has no variables
			m.IsOpaque = true
		case line.Name == "default":
			m.Otherwise = line.Arg(0)
			delete(values, AllIPv4)
			delete(values, allIPv6)
		case line.Name == "delete" && isNetwork && deleted.Bits() > 0:
			delete(values, deleted)
		case ok && !n.Addr().Is4In6():
			values[n] = line.Arg(0)
		default: // such as proxy
			m.IsOpaque = true
		}
	}
	if m.IsOpaque {
		return m
	}
	depths := map[netip.Prefix]int{} // how many other networks contain each
	for n, value := range values {
		for bits := range n.Bits() {
			if _, isListed := values[netip.PrefixFrom(n.Addr(), bits).Masked()]; isListed {
				depths[n]++
			}
		}
		m.Regexes = append(m.Regexes, Entry{Test: Test{Network: n, IsLiteral: true}, Value: value})
	}
	// Networks of one depth do not overlap, so those with the same value can stand together.
	slices.SortFunc(m.Regexes, func(a, b Entry) int {
		return cmp.Or(depths[b.Network]-depths[a.Network], strings.Compare(a.Value, b.Value), a.Network.Addr().Compare(b.Network.Addr()))
	})
	return m
}

// asHostnames turns the keys of a map with hostnames into expressions, the most specific one first.
// nginx looks a text up without its final dot, which $host never has.
func (rd *reader) asHostnames(m *Map) {
	isOfHost := tmpl.NameOf(m.Directive.Arg(0)) == "host"
	var names, whole []Entry
	slices.SortStableFunc(m.Literals, func(a, b Entry) int { return CompareNames(a.Text, b.Text) })
	for _, e := range m.Literals {
		name := LowerASCII(e.Text)
		m.IsOpaque = m.IsOpaque || name == "" || strings.HasSuffix(name, ".")
		if isOfHost && wildcardRank(name) == 0 {
			whole = append(whole, e)
			continue
		}
		source := "^" + strings.ReplaceAll(HostExpression(name), "[^/:]", ".") + `\.?$`
		if start, hasAnyEnd := strings.CutSuffix(name, "*"); hasAnyEnd {
			source = "^" + pattern.Quote(start) + "."
		}
		e.Test = ExpressionTest(source, true)
		e.IsLiteral = true
		names = append(names, e)
		delete(m.ByKey, name)
	}
	for i := 0; i < len(m.Regexes) && !isOfHost; i++ {
		e := &m.Regexes[i]
		m.IsOpaque = m.IsOpaque || strings.LastIndex(e.Text, `\Q`) > strings.LastIndex(e.Text, `\E`) // it would quote what is appended
		stem, isAnchored := strings.CutSuffix(e.Text, "$")
		if !isAnchored && endsInDot.MatchString(stem) && !pattern.HasChoice(stem) && !looksAround.MatchString(stem) { // that dot must not be the final one
			e.Test = ExpressionTest(stem+".", e.IgnoresCase)
			continue
		}
		if m.IsOpaque = m.IsOpaque || isAnchored && pattern.HasChoice(stem) || mayNoticeFinalDot(rd.patterns, stem, e.IgnoresCase); isAnchored {
			e.Test = ExpressionTest(stem+`\.?$`, e.IgnoresCase)
		}
	}
	m.Literals, m.Regexes = whole, append(names, m.Regexes...)
}

var endsInDot = regexp.MustCompile(`[\w)]\\\.$`)

var looksAround = regexp.MustCompile(`\$|\\[zZ]|\(\?<?[=!]`)

// mayNoticeFinalDot reports whether an expression may match a text and not that text with a final dot, or the other way round.
// Needed by: if ($m) { return 403; } (after map $http_a $m { hostnames; ~a.$ 1; })
func mayNoticeFinalDot(patterns *pattern.Comparer, source string, ignoresCase bool) bool {
	if looksAround.MatchString(source) || HasInnerStart(source) {
		return true
	}
	source = strings.NewReplacer(`\\`, `\\`, `\b`, "", `\B`, "").Replace(strings.TrimPrefix(source, "^"))
	whole, err := pattern.FromPCRE("^/(?:"+source+")$", ignoresCase) // patterns are compared as those for paths
	return err != nil || whole.Matches("/") || patterns.Overlap(whole, patterns.Compiled(`\.$`))
}

// VariablesIn returns the names of the variables that a text needs, also through maps.
func (si *Site) VariablesIn(text string) []string {
	names := Unique(tmpl.NamesIn(text))
	for i := 0; i < len(names) && i <= MaxMaps; i++ {
		if m := si.Maps[names[i]]; m != nil {
			names = Unique(append(names, m.uses...))
		}
	}
	return names
}

// HasExpressions reports whether looking up a map may replace a request's captures.
func (si *Site) HasExpressions(name string) bool {
	return slices.ContainsFunc(si.VariablesIn("$"+name), func(used string) bool {
		m := si.Maps[used]
		return m != nil && len(m.Regexes) > 0 && !m.Regexes[len(m.Regexes)-1].IsLiteral
	})
}

func (m *Map) hasOwnTexts() bool {
	return slices.ContainsFunc(m.Directive.Block, func(line *Directive) bool {
		return line.Args != nil && !strings.HasPrefix(line.Arg(0), "$") && line.Arg(0) != line.Name
	})
}

// IsOfPaths reports whether the map is a table of so many redirects or the like that each key gets a zone.
func (m *Map) IsOfPaths() bool {
	return len(m.Values) > MaxEntries/2 && (m.Directive.Arg(0) == "$uri" || m.Directive.Arg(0) == "$request_uri")
}

// OnlyOmitsForStatuses reports whether a map gives one fixed text, except for a few statuses other than 200. It may be nil.
// Needed by: add_header A $m; (after map $status $m { default a; 404 ""; })
func (m *Map) OnlyOmitsForStatuses() bool {
	if m == nil || m.Directive.Arg(0) != "$status" || m.IsOpaque || m.Regexes != nil {
		return false
	}
	isFixedText := m.Otherwise != "" && !strings.Contains(m.Otherwise, "$") && IsHeader("A", m.Otherwise)
	return isFixedText && !slices.ContainsFunc(m.Literals, func(e Entry) bool { return e.Value != "" || e.Text == "200" })
}

// WhyNoMap names the likely reason that a map is not translated, and a remedy.
func WhyNoMap(m *Map) string {
	formless := slices.IndexFunc(m.Regexes, func(e Entry) bool { return e.IsRegex && e.Regex == nil })
	switch key := m.Directive.Arg(0); {
	case m.Directive.Name == "geo":
		return "geo needs a plain list of networks, and the client's own address: write it so, or use allow and deny, and convert again"
	case m.IsOpaque:
		return fmt.Sprintf("the map of line %d has an include that is missing, too many lines, or hostnames with keys that depend on a final dot: change that, or write the routes by hand", m.Directive.Line)
	case formless >= 0:
		return fmt.Sprintf("regular expression number %d in the map of line %d %s", formless+1, m.Directive.Line, HasNoForm)
	case tmpl.Variable.FindString(key) != key:
		return fmt.Sprintf("the key of line %d has several parts: give each part a map of its own, join those in the key, and convert again", m.Directive.Line)
	case strings.HasPrefix(key, "$sent_"), strings.HasPrefix(key, "$upstream_"), key == "$status":
		return fmt.Sprintf("the map of line %d depends on the response: write a location for each value, or let the application decide", m.Directive.Line)
	}
	return fmt.Sprintf("a fallback, an index or a capture may change what the map of line %d gives, or it needs too many or too complex routes: write a location for each value", m.Directive.Line)
}

// MapOf returns the map whose variable a template is, or nil.
func (si *Site) MapOf(template string) (string, *Map) {
	name := tmpl.UnknownName(template)
	return name, si.Maps[name]
}

// MaxRoutesOfAnswer returns how many routes maps may make of one. They may do that everywhere, and a configuration has a limit of routes.
func (si *Site) MaxRoutesOfAnswer() int {
	const mostRoutes = 1000
	return min(MaxEntries, mostRoutes/(si.answeringLines+1))
}

func LowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}
