package pattern

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// Pattern is a regular expression in RE2 that is searched in a path. With strict_requests, no path has a line break.
type Pattern struct {
	*regexp.Regexp
	Source string
	// Except has the paths that do not match, although Source does. It comes from a negative lookahead.
	Except *Pattern
	// Unless is set for a ban on dot files with a lookahead, and matches the name that it exempts. Source spells that out.
	Unless *Pattern
	// Doubts are expressions for the paths that PCRE may read differently, because they have a character outside ASCII.
	// With CountsBytes, that holds for ordinary words of other languages too.
	Doubts      []string
	CountsBytes bool
	// MayMatchLess says that PCRE may match a path in Doubts that the pattern does not match.
	MayMatchLess bool
	// Lead is what all matching paths begin with.
	Lead string
	// Heads say the same as the expression, if a short list can. Unless Anchored, they may be anywhere in a path.
	Heads    []Head
	Anchored bool

	isLoose      bool  // it comes from Loosen
	hiddenGroups []int // the captures whose expressions Loosen has removed

	tree *syntax.Regexp
	prog *syntax.Prog
}

// Compile reads an expression in RE2.
func Compile(source string) (*Pattern, error) {
	p := &Pattern{Source: source}
	var err error
	if p.Regexp, err = regexp.Compile("(?s)" + source); err != nil {
		return nil, err
	}
	if p.tree, err = syntax.Parse(source, syntax.Perl|syntax.DotNL); err != nil {
		return nil, err
	}
	simple := p.tree.Simplify()
	if p.prog, err = syntax.Compile(simple); err != nil {
		return nil, err
	}
	p.Anchored = p.prog.StartCond()&syntax.EmptyBeginText != 0
	heads, complete := headsOf(simple)
	if complete {
		p.Heads = heads
	}
	if p.Anchored {
		p.Lead = commonLead(heads)
	}
	return p, nil
}

// Must is Compile for an expression that is known to be valid.
func Must(source string) *Pattern {
	p, err := Compile(source)
	if err != nil {
		panic(err)
	}
	return p
}

// Prefix returns the pattern for the paths that begin with a text.
func Prefix(text string) *Pattern { return Must("^" + Quote(text)) }

// Exact returns the pattern for one path.
func Exact(text string) *Pattern { return Must("^" + Quote(text) + `\z`) }

// Quote returns the expression for a literal text.
func Quote(text string) string {
	return strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(text, "?")), `\.`, "[.]")
}

// Text returns the Source, and "" for nil, which stands for all paths.
func (p *Pattern) Text() string {
	if p == nil {
		return ""
	}
	return p.Source
}

// Matches reports whether a path matches, and is no exception.
func (p *Pattern) Matches(path string) bool {
	return p == nil || p.MatchString(path) && (p.Except == nil || !p.Except.MatchString(path))
}

// Group returns an expression for what a capture can hold.
func (p *Pattern) Group(n int) string {
	var find func(re *syntax.Regexp) string
	find = func(re *syntax.Regexp) string {
		if re.Op == syntax.OpCapture && re.Cap == n {
			return re.Sub[0].String()
		}
		for _, sub := range re.Sub {
			if found := find(sub); found != "" && re.Op != syntax.OpConcat && re.Op != syntax.OpCapture {
				return "(?:" + found + ")?"
			} else if found != "" {
				return found
			}
		}
		return ""
	}
	if p != nil {
		if found := find(p.tree); found != "" && !strings.ContainsAny(found, "$") && !strings.Contains(found, `\A`) && !strings.Contains(found, `\z`) {
			return "(?:" + found + ")"
		}
	}
	return ".*"
}
