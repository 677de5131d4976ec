package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// jump is a line that gives requests a new path, with which nginx chooses a location again: a rewrite or a fallback.
type jump struct {
	d      *directive
	in     *scope           // its location or server
	takes  *pattern.Pattern // matches at least the paths that it applies to
	from   *pattern.Pattern // takes, or wholePath
	to     string           // a template with the captures of from
	goesOn bool             // later rewrites of its scope see the new path
}

var (
	anyPath   = pattern.Must("^/")
	wholePath = pattern.Must("^(/.*)$")
)

// newJump reads a line's target, which may have the captures of a pattern or else the whole path.
func newJump(d *directive, in *scope, takes *pattern.Pattern, target string) jump {
	path, _, _ := strings.Cut(strings.ReplaceAll(target, "$is_args", "?"), "?")
	template := variable.ReplaceAllStringFunc(path, func(written string) string {
		name := nameOf(written)
		for n, own := range takes.SubexpNames() {
			if n > 0 && (name == strconv.Itoa(n) || name == strings.ToLower(own)) {
				return "${" + strconv.Itoa(n) + "}"
			}
		}
		switch usualName(name) {
		case "uri", "request_uri":
			return vPath
		case "host", "http_host", "server_name":
			return pattern.HostName
		}
		return unknown(name)
	})
	if strings.Contains(template, vPath) && !capture.MatchString(template) {
		return jump{d: d, in: in, takes: takes, from: wholePath, to: strings.ReplaceAll(template, vPath, "${1}")}
	}
	return jump{d: d, in: in, takes: takes, from: takes, to: strings.ReplaceAll(template, vPath, unknown("uri"))}
}

// onlyCaptures finds an expression that has nothing but slashes outside of its one capture. The empty groups stand for those of a lookahead.
var onlyCaptures = regexp.MustCompile(`^\^/?(\(\))*\([^()]+\)(/\??)?\$?$`)

// keepsWholePath reports whether the new path contains the old one, so that repeating the jump uncovers nothing.
func (j jump) keepsWholePath() bool {
	return onlyCaptures.MatchString(j.from.Source) && capture.MatchString(j.to)
}

// jumpOf returns the jump of a step. It reports false for any other step.
func (s *scope) jumpOf(st *step) (jump, bool) {
	in := s.location()
	if st.d.Name != "rewrite" || st.redirectStatus() != 0 || st.d.Arg(2) == "break" && in != s.server.scope {
		return jump{}, false
	}
	j := newJump(st.d, in, st.paths(), st.d.Arg(1))
	j.goesOn = st.goesOnRewritten()
	return j, true
}

// rewriteSteps returns a scope's rewrites, also those within conditions, except for the redirects of literal paths.
func (s *scope) rewriteSteps() (steps []*step) {
	for _, st := range s.script.general {
		if st.d.Name == "rewrite" {
			steps = append(steps, st)
		} else if st.body != nil {
			steps = append(steps, st.body.rewriteSteps()...)
		}
	}
	return steps
}

// rewrites returns the jumps among a scope's steps.
func (s *scope) rewrites() (jumps []jump) {
	for _, st := range s.rewriteSteps() {
		if j, ok := s.jumpOf(st); ok {
			jumps = append(jumps, j)
		}
	}
	return jumps
}

// laterRewrites returns those that a jump's new path meets before it gets a location.
func (j jump) laterRewrites() []jump {
	if j.d.Name != "rewrite" {
		return j.in.server.rewrites()
	}
	return slices.DeleteFunc(j.in.rewrites(), func(other jump) bool { return !j.goesOn || other.d.Index <= j.d.Index })
}

// jumps returns a location's rewrites and fallbacks, and those of the named locations that it falls back to.
func (l *scope) jumps() []jump { return append(l.rewrites(), l.jumpsBy(l.fallbacks())...) }

// jumpsBy returns the jumps of the given fallbacks of a scope. For one that names a location, it returns that location's jumps.
func (s *scope) jumpsBy(fallbacks []*directive) (jumps []jump) {
	var named []*scope
	add := func(in *scope, lines []*directive) {
		for _, d := range lines {
			switch target, newStatus := pageOf(d); {
			case d.Name == "error_page" && !takesStatusOfPage(newStatus):
			case strings.HasPrefix(target, "@"):
				named = unique(append(named, s.server.locationsAfter(d)...))
			case strings.HasPrefix(target, "/"), strings.HasPrefix(target, "$"):
				for _, form := range s.server.withLiterals(target) {
					jumps = append(jumps, in.fallbackJumps(d, form)...)
				}
			}
		}
	}
	add(s.location(), fallbacks)
	for i := 0; i < len(named); i++ { // the list grows
		jumps = append(jumps, named[i].rewrites()...)
		add(named[i], named[i].fallbacks())
	}
	return jumps
}

// fallbackJumps returns the jump of a location's fallback, and one for each rewrite that changes $uri before it.
func (l *scope) fallbackJumps(d *directive, target string) []jump {
	jumps := []jump{newJump(d, l, cmp.Or(l.re, anyPath), target)}
	for _, st := range l.rewriteSteps() {
		if path, _, _ := strings.Cut(st.d.Arg(1), "?"); st.d.Arg(2) == "break" && strings.Contains(target, "$uri") {
			jumps = append(jumps, newJump(d, l, st.paths(), strings.ReplaceAll(target, "$uri", path)))
		}
	}
	return jumps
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
func locationsOfNewPath(r request) (usual *scope, others []*scope) {
	paths, lead := r.paths(), r.pathLead()
	var add func(list []*scope)
	add = func(list []*scope) {
		for _, l := range list {
			if r.patterns.Overlap(paths, patternOf(r.patterns, l)) {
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
	if i := slices.IndexFunc(regexes, func(l *scope) bool { return r.patterns.Covers(l.re, paths) && !slices.Contains(r.server.loosened, l) }); i >= 0 {
		usual, regexes = regexes[i], slices.Concat(regexes[:i], regexes[i].regexes)
	}
	add(regexes)
	return usual, others
}
