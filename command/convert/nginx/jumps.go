package nginx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// jump is a line that gives requests a new path, with which nginx chooses a location again: a rewrite or a fallback.
type jump struct {
	d      *directive
	in     *scope           // its location or server
	from   *pattern.Pattern // matches at least the paths that it takes
	to     string           // a template with the captures of from; other variables are unknown
	goesOn bool             // later rewrites of its scope see the new path
}

// jumpOf returns the jump of a step. It reports false for any other step.
func (s *scope) jumpOf(st *step) (jump, bool) {
	in := s.location()
	if st.d.Name != "rewrite" || st.redirectStatus() != 0 || st.d.Arg(2) == "break" && in != s.server.scope {
		return jump{}, false
	}
	from := cmp.Or(st.re, st.wide)
	return jump{d: st.d, in: in, from: from, to: templateOf(st.d.Arg(1), from.SubexpNames()), goesOn: st.goesOnRewritten()}, true
}

// rewrites returns the jumps among a scope's steps.
func (s *scope) rewrites() (jumps []jump) {
	for _, st := range s.script.general {
		if j, ok := s.jumpOf(st); ok {
			jumps = append(jumps, j)
		} else if st.body != nil {
			jumps = append(jumps, st.body.rewrites()...)
		}
	}
	return jumps
}

var wholeURI = pattern.Must("^(?P<uri>/.*)$")

// jumps returns a location's rewrites and fallbacks, and those of the named locations that it falls back to.
func (l *scope) jumps() (jumps []jump) {
	for list, i := []*scope{l}, 0; i < len(list); i++ {
		s := list[i]
		jumps = append(jumps, s.rewrites()...)
		for _, d := range slices.Concat(s.own["try_files"], s.own["error_page"]) {
			switch target, newStatus := pageOf(d); {
			case d.Name == "error_page" && !takesStatusOfPage(newStatus):
			case strings.HasPrefix(target, "@"):
				list = unique(append(list, s.server.locationsAfter(d)...))
			case strings.HasPrefix(target, "/"), strings.HasPrefix(target, "$uri"):
				jumps = append(jumps, jump{d: d, in: s, from: wholeURI, to: templateOf(target, wholeURI.SubexpNames())})
			}
		}
	}
	return jumps
}

// templateOf returns the template for the path in a line's target. groups has the names of the captures.
func templateOf(target string, groups []string) string {
	path, _, _ := strings.Cut(strings.ReplaceAll(target, "$is_args", "?"), "?")
	return variable.ReplaceAllStringFunc(path, func(written string) string {
		name := nameOf(written)
		for n, own := range groups {
			if n > 0 && (name == strconv.Itoa(n) || name == strings.ToLower(own)) {
				return "${" + strconv.Itoa(n) + "}"
			}
		}
		return unknown(name)
	})
}

// rewritesToRules reports whether a location's rewrites lead to rules, whatever values their variables have.
func (l *scope) rewritesToRules() bool {
	var lines []*directive
	for _, j := range l.rewrites() {
		lines = append(lines, j.d)
	}
	return l.leadsToRules(lines)
}

// locationsOfNewPath returns the location that a request's new path gets unless it gets one of the others.
func (c *converter) locationsOfNewPath(r request) (usual *scope, others []*scope) {
	paths, lead := c.pathsOf(r), r.lead(r.uri)
	var add func(list []*scope)
	add = func(list []*scope) {
		for _, l := range list {
			if c.Overlap(paths, c.patternOf(l)) {
				others = append(others, l)
				add(l.regexes)
			}
		}
	}
	for _, l := range r.server.locations {
		if strings.HasPrefix(l.path, lead) && (l.exact || l.path != lead) {
			add([]*scope{l})
		}
	}
	usual, regexes := r.server.descend(lead, false)
	if i := slices.IndexFunc(regexes, func(l *scope) bool { return c.Covers(l.re, paths) }); i >= 0 {
		usual, regexes = regexes[i], slices.Concat(regexes[:i], regexes[i].regexes)
	}
	add(regexes)
	return usual, others
}
