package site

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Script is the directives of a scope that nginx runs in order: if, set, rewrite, return and break.
type Script struct {
	Steps []*Step
	// Redirects of literal paths may be thousands, so they are looked up instead of being tried.
	General  []*Step
	Literals map[string][]*Step
}

type Step struct {
	Directive *Directive
	Regex     *pattern.Pattern // of a rewrite or a condition; nil if it has no form in RE2
	Wide      *pattern.Pattern // of a rewrite without Regex: it matches at least what the expression does
	Body      *Scope           // of an if

	IsForMissingFiles bool // it stands in an if that holds only for those
}

// Paths returns a pattern for at least those that a rewrite takes.
func (st *Step) Paths() *pattern.Pattern { return cmp.Or(st.Regex, st.Wide) }

func (rd *reader) readStep(d *Directive, s *Scope) *Step {
	st := &Step{Directive: d}
	st.IsForMissingFiles = s.Directive.Name == "if" && strings.HasPrefix(s.Directive.Arg(0), "!-") && slices.Contains(OwnFile, s.Directive.Arg(1))
	switch d.Name {
	case "rewrite":
		if st.Regex = rd.readPattern(d, s.Server, d.Arg(0), false); st.Regex == nil {
			st.Wide = pattern.Loosen(d.Arg(0), false)
		}
	case "set":
		s.notePathCopy(d)
		if name := tmpl.NameOf(d.Arg(0)); s.Server.FirstSets[name] == nil {
			s.Server.FirstSets[name] = d
		}
	case "if":
		if s.Server.mayHavePath(tmpl.NameOf(d.Arg(0))) {
			s.Server.notePathCaptures(d.Arg(2))
		}
		st.Body = rd.readScope(d, s)
		name, operator := tmpl.NameOf(d.Arg(0)), strings.TrimPrefix(d.Arg(1), "!")
		s.Server.Tested = append(s.Server.Tested, name)
		switch isRegex := operator == "~" || operator == "~*"; {
		case name == "uri" && operator == "=" && IsPlain(d.Arg(2)):
			st.Regex = rd.readPattern(d, s.Server, pattern.Exact(d.Arg(2)).Source, false)
		case name == "uri" && isRegex:
			st.Regex = rd.readPattern(d, s.Server, d.Arg(2), operator == "~*")
		case isRegex:
			st.Regex = ExpressionTest(d.Arg(2), operator == "~*").Regex
		}
	}
	return st
}

func (s *Script) index() {
	s.Literals = map[string][]*Step{}
	samePath := true
	for _, st := range s.Steps {
		if samePath && st.redirectsLiterals() {
			for _, h := range st.Regex.Heads {
				s.Literals[h.Text] = append(s.Literals[h.Text], st)
			}
			continue
		}
		s.General = append(s.General, st)
		samePath = samePath && !st.goesOnRewritten()
	}
}

func (st *Step) redirectsLiterals() bool {
	isOpen := func(h pattern.Head) bool { return h.Open }
	return st.Directive.Name == "rewrite" && st.RedirectStatus() != 0 && st.Regex != nil && IsSpread(st.Regex) && !slices.ContainsFunc(st.Regex.Heads, isOpen)
}

// goesOnRewritten reports whether later steps may see another path.
func (st *Step) goesOnRewritten() bool {
	if st.Body != nil {
		return slices.ContainsFunc(st.Body.Script.Steps, (*Step).goesOnRewritten)
	}
	return st.Directive.Name == "rewrite" && st.Directive.Arg(2) == "" && st.RedirectStatus() == 0
}

// RedirectsOrRewrites reports whether the block of an if gives requests another answer or path, other than an error.
func (st *Step) RedirectsOrRewrites() bool {
	return slices.ContainsFunc(st.Directive.Block, func(d *Directive) bool {
		return d.Name == "rewrite" || d.Name == "return" && !MayReject([]*Directive{d})
	})
}

// OnlyTestsFiles reports whether each step is a return, or an if that tests a file and has only such steps. Those change no path or capture.
func (s *Script) OnlyTestsFiles() bool {
	return !slices.ContainsFunc(s.Steps, func(st *Step) bool {
		if st.Directive.Name != "if" {
			return st.Directive.Name != "return"
		}
		return !strings.HasPrefix(strings.TrimPrefix(st.Directive.Arg(0), "!"), "-") || !st.Body.Script.OnlyTestsFiles()
	})
}

func IsURL(text string) bool {
	return strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "$scheme")
}

// RedirectStatus returns the status of a rewrite that redirects the client, or 0.
func (st *Step) RedirectStatus() int {
	switch {
	case st.Directive.Arg(2) == "permanent":
		return 301
	case st.Directive.Arg(2) == "redirect", IsURL(st.Directive.Arg(1)):
		return 302
	}
	return 0
}

// IsElsewhere reports whether a step is a rewrite for other paths than those of a zone.
func (st *Step) IsElsewhere(zone string) bool {
	p := st.Paths()
	return st.Directive.Name == "rewrite" && p.Except == nil && !strings.HasPrefix(zone, p.Lead) && !strings.HasPrefix(p.Lead, zone)
}

// TestedPaths returns a pattern for at least the paths that meet a condition on $uri, or nil.
func (st *Step) TestedPaths() *pattern.Pattern {
	if !strings.HasPrefix(st.Directive.Arg(1), "~") {
		return nil
	}
	return pattern.Loosen(st.Directive.Arg(2), st.Directive.Arg(1) == "~*")
}

// aboutURL finds the conditions that say nothing about who the client is.
var aboutURL = regexp.MustCompile(`^(!?-[a-z]|\$(uri|document_uri|request_uri|request|args|query_string|scheme|host|http_host|request_method|http_user_agent|http_accept\w*))$`)

// IsAboutClients reports whether a condition may say who the client is.
func (si *Site) IsAboutClients(condition *Directive) bool {
	m := si.Maps[tmpl.NameOf(condition.Arg(0))]
	return !aboutURL.MatchString(condition.Arg(0)) && (m == nil || !aboutURL.MatchString(m.Directive.Arg(0)))
}

// Test compares a value with a text or an expression.
type Test struct {
	Text                            string
	IsRegex, IgnoresCase, IsNegated bool
	Regex                           *pattern.Pattern // the expression for paths; nil if it has no form in RE2
	Network                         netip.Prefix     // replaces the text for a line of geo
	IsLiteral                       bool             // it is an expression or a network that nginx finds in a table, which leaves the captures as they are
	IsAny                           bool             // every value passes
}

// IsSet is the test of "if ($name)".
var IsSet = pattern.Must("^([^0]|..)")

// HasNoForm ends the message about an expression that cannot be translated.
const HasNoForm = "has no form in RE2: write it without lookarounds and backreferences"

func ExpressionTest(source string, ignoresCase bool) Test {
	re, _ := pattern.FromPCRE(source, ignoresCase) // nil is reported where it is used
	return Test{Text: source, IsRegex: true, IgnoresCase: ignoresCase, Regex: re}
}

// HasGroups reports whether a match may fill the captures.
func (t Test) HasGroups() bool {
	return t.IsRegex && t.Regex != IsSet && strings.Contains(t.Text, "(") && (t.Regex == nil || t.Regex.NumSubexp() > 0)
}

// Result reports whether a value as it is written passes the test, if that is known.
func (t Test) Result(value string) (passes, known bool) {
	switch {
	case t.IsAny:
		return true, true
	case strings.Contains(value, "$"), t.IsRegex && t.Regex == nil:
		return false, false
	case t.IsRegex:
		passes = t.Regex.Matches(value)
	case t.IgnoresCase:
		passes = LowerASCII(value) == LowerASCII(t.Text)
	default:
		passes = value == t.Text
	}
	return passes != t.IsNegated, true
}

// PathPattern returns the pattern for the paths that pass a test, or nil.
func (t Test) PathPattern() *pattern.Pattern {
	switch {
	case t.Regex != nil:
		return t.Regex
	case t.IgnoresCase: // nginx ignores only the case of ASCII letters, as in an expression
		return ExpressionTest("^"+pattern.Quote(t.Text)+`\z`, true).Regex
	}
	return pattern.Exact(t.Text)
}
