package site

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Jump is a line that gives requests a new path, with which nginx chooses a location again: a rewrite or a fallback.
type Jump struct {
	Directive *Directive
	Takes     *pattern.Pattern // matches at least the paths that it applies to
	target    string
}

var anyPath = pattern.Must("^/")

// VariesWithPath reports whether the new path of one of a server's jumps may hold a part of the old one.
func (all *Site) VariesWithPath(s *Server, j Jump) bool {
	path, _, _ := strings.Cut(strings.ReplaceAll(j.target, "$is_args", "?"), "?")
	return slices.ContainsFunc(all.VariablesIn(path), s.mayHavePath)
}

// JumpOf returns the jump of a step. It reports false for any other step.
func (s *Scope) JumpOf(st *Step) (Jump, bool) {
	in := s.Location()
	if st.Directive.Name != "rewrite" || st.RedirectStatus() != 0 || st.Directive.Arg(2) == "break" && in != s.Server.Scope {
		return Jump{}, false
	}
	return Jump{st.Directive, st.Paths(), st.Directive.Arg(1)}, true
}

// rewriteSteps returns a scope's rewrites, also those within conditions, except for the redirects of literal paths.
func (s *Scope) rewriteSteps() (steps []*Step) {
	for _, st := range s.Script.General {
		if st.Directive.Name == "rewrite" {
			steps = append(steps, st)
		} else if st.Body != nil {
			steps = append(steps, st.Body.rewriteSteps()...)
		}
	}
	return steps
}

// Rewrites returns the jumps among a scope's steps.
func (s *Scope) Rewrites() (jumps []Jump) {
	for _, st := range s.rewriteSteps() {
		if j, ok := s.JumpOf(st); ok {
			jumps = append(jumps, j)
		}
	}
	return jumps
}

// Jumps returns a location's rewrites and fallbacks, and those of the named locations that it falls back to.
func (l *Scope) Jumps() []Jump { return append(l.Rewrites(), l.JumpsBy(l.Fallbacks())...) }

// JumpsBy returns the jumps of the given fallbacks of a scope. For one that names a location, it returns that location's jumps.
func (s *Scope) JumpsBy(fallbacks []*Directive) (jumps []Jump) {
	var named []*Scope
	add := func(in *Scope, lines []*Directive) {
		for _, d := range lines {
			switch target, newStatus := PageOf(d); {
			case d.Name == "error_page" && !TakesStatusOfPage(newStatus):
			case strings.HasPrefix(target, "@"):
				named = Unique(append(named, s.Server.LocationsAfter(d)...))
			case strings.HasPrefix(target, "/"), strings.HasPrefix(target, "$"):
				for _, form := range s.Server.withLiterals(target) {
					jumps = append(jumps, in.fallbackJumps(d, form)...)
				}
			}
		}
	}
	add(s.Location(), fallbacks)
	for i := 0; i < len(named); i++ { // the list grows
		jumps = append(jumps, named[i].Rewrites()...)
		add(named[i], named[i].Fallbacks())
	}
	return jumps
}

// fallbackJumps returns the jump of a location's fallback, and one for each rewrite that changes $uri before it.
func (l *Scope) fallbackJumps(d *Directive, target string) []Jump {
	jumps := []Jump{{d, cmp.Or(l.Regex, anyPath), target}}
	for _, st := range l.rewriteSteps() {
		if path, _, _ := strings.Cut(st.Directive.Arg(1), "?"); st.Directive.Arg(2) == "break" && strings.Contains(target, "$uri") {
			jumps = append(jumps, Jump{d, st.Paths(), strings.ReplaceAll(target, "$uri", path)})
		}
	}
	return jumps
}

// The target of a jump that no route applies may have variables. This file says what they may stand for.

// maxTargets limits the result of withLiterals.
const maxTargets = 64

// findLiterals notes the first values without variables that a set or a map gives its variable.
func (rd *reader) findLiterals(d *Directive) {
	add := func(written, value string) {
		if name := tmpl.NameOf(written); !strings.Contains(value, "$") && len(rd.site.literals[name]) < maxTargets && !slices.Contains(rd.site.literals[name], value) {
			rd.site.literals[name] = append(rd.site.literals[name], value)
		}
	}
	switch d.Name {
	case "set":
		add(d.Arg(0), d.Arg(1))
	case "map", "geo":
		for _, line := range d.Block {
			add(d.Arg(max(len(d.Args)-1, 0)), line.Arg(0))
		}
	}
}

// withLiterals returns the target of a jump, and the forms that it has with the values which the file gives its variables.
func (s *Server) withLiterals(target string) []string {
	targets := []string{target}
	for _, written := range Unique(tmpl.Variable.FindAllString(target, -1)) {
		for _, earlier := range targets {
			for _, value := range s.literals[tmpl.NameOf(written)] {
				targets = append(targets, tmpl.Variable.ReplaceAllStringFunc(earlier, func(found string) string {
					if found == written {
						return value
					}
					return found
				}))
			}
		}
		targets = targets[:min(len(targets), maxTargets)]
	}
	return targets
}

// mayHavePath reports whether a variable of a server may hold a part of the request's path.
func (s *Server) mayHavePath(name string) bool {
	return tmpl.IsCapture(name) || NamesPath.MatchString("$"+name) || slices.Contains(s.pathVariables, name)
}

// notePathCaptures notes the named captures of an expression for paths.
func (s *Server) notePathCaptures(source string) {
	for _, group := range namedGroup.FindAllStringSubmatch(source, -1) {
		s.pathVariables = append(s.pathVariables, tmpl.NameOf(group[1]))
	}
}

// notePathCopy notes the variable of a set if that may copy a part of the path. Within an if, numbered captures are parts of what that tests.
func (s *Scope) notePathCopy(set *Directive) {
	for _, name := range tmpl.NamesIn(set.Arg(1)) {
		if tmpl.IsCapture(name) && s.Directive.Name == "if" {
			name = tmpl.NameOf(s.Directive.Arg(0))
		}
		if s.Server.mayHavePath(name) {
			s.Server.pathVariables = Unique(append(s.Server.pathVariables, tmpl.NameOf(set.Arg(0))))
		}
	}
}
