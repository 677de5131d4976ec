package site

import (
	"cmp"
	"maps"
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

func (s *Scope) Rewrites() (jumps []Jump) {
	for _, st := range s.rewriteSteps() {
		if j, ok := s.JumpOf(st); ok {
			jumps = append(jumps, j)
		}
	}
	return jumps
}

// LocationsAfter returns the locations that a directive is likely to send requests to.
func (s *Server) LocationsAfter(d *Directive) (list []*Scope) {
	if d == nil {
		return nil
	}
	target, newStatus := PageOf(d) // it is the last argument of try_files too
	switch {
	case d.Name == "rewrite" && (&Step{Directive: d}).RedirectStatus() == 0 && d.Arg(2) != "break":
		target = d.Arg(1)
	case d.Name != "try_files" && (d.Name != "error_page" || !TakesStatusOfPage(newStatus)):
		return nil
	}
	for _, form := range s.withLiterals(target) {
		list = append(list, s.locationsOfTarget(form)...)
	}
	return list
}

// locationsOfTarget returns those that a name or a path with variables is likely to get.
func (s *Server) locationsOfTarget(target string) (list []*Scope) {
	if l := s.ByName[target]; l != nil {
		return []*Scope{l}
	}
	if tmpl.Variable.FindString(target) == strings.TrimPrefix(target, "@") && target != "$uri" { // it may be any of the names
		return slices.SortedFunc(maps.Values(s.ByName), func(a, b *Scope) int { return a.Directive.Index - b.Directive.Index })
	}
	if !strings.HasPrefix(target, "/") {
		return nil
	}
	path, _, _ := strings.Cut(tmpl.Variable.ReplaceAllString(strings.NewReplacer("$is_args", "?", "$uri", "/").Replace(target), ""), "?")
	found, regexes := s.Descend(path, true)
	for _, l := range regexes {
		if !l.Regex.Matches(path) {
			continue
		}
		if list = append(list, l); !slices.Contains(s.Loosened, l) { // a wider pattern may match where nginx goes on
			return list
		}
	}
	return append(list, found)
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

const maxTargets = 64

// findLiterals notes the first values without variables that a set or a map gives its variable.
func (rd *reader) findLiterals(d *Directive) {
	add := func(written, value string) {
		name := tmpl.NameOf(written)
		if known := rd.site.literals[name]; !strings.Contains(value, "$") && len(known) < maxTargets && !slices.Contains(known, value) {
			rd.site.literals[name] = append(known, value)
		}
	}
	switch d.Name {
	case "set":
		add(d.Arg(0), d.Arg(1))
	case "map", "geo":
		for _, line := range d.Block {
			add(lastArg(d), line.Arg(0))
		}
	}
}

// withLiterals returns the target of a jump, and the forms that it has with the values which the file gives its variables.
// Needed by: set $a /admin/; location ~ (?<!a)b { rewrite ^ $a last; } location /admin/ { deny all; }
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

// VariesWithPath reports whether the new path of one of a server's jumps may hold a part of the old one.
func (si *Site) VariesWithPath(s *Server, j Jump) bool {
	path, _, _ := strings.Cut(strings.ReplaceAll(j.target, "$is_args", "?"), "?")
	return slices.ContainsFunc(si.VariablesIn(path), s.mayHavePath)
}

func (s *Server) mayHavePath(name string) bool {
	return tmpl.IsCapture(name) || NamesPath.MatchString("$"+name) || slices.Contains(s.pathVariables, name)
}

func (s *Server) notePathCaptures(source string) {
	for _, group := range namedGroup.FindAllStringSubmatch(source, -1) {
		s.pathVariables = append(s.pathVariables, tmpl.NameOf(group[1]))
	}
}

// notePathCopy notes the variable of a set if that may copy a part of the path. Within an if, numbered captures are parts of what that tests.
// Needed by: set $a $uri; rewrite (?<!x)b /c$a last; location /c/b/admin/ { deny all; }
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
