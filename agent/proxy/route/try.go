package route

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// maxCandidates limits Files.Try. Each candidate may cost a question to the other agents.
const maxCandidates = 16

// Mapping says that the files below Dir, in a route's root, are found below Path. Both are decoded, and
// have no final slash.
type Mapping struct{ Path, Dir string }

// Below returns the part of a file's name that follows Dir.
func (m Mapping) Below(name string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(name, m.Dir)
	return rest, ok && strings.HasPrefix(rest, "/")
}

// PathOf returns the path of a file, or its name if it is not below Dir.
func (m Mapping) PathOf(name string) string {
	if rest, ok := m.Below(name); ok {
		return m.Path + rest
	}
	return name
}

// Mappings returns where the route's files are found. A candidate that is fixed or made of captures adds none.
func (r *Route) Mappings() (list []Mapping) {
	if len(r.Files.Try) == 0 {
		for _, mount := range r.Mounts() {
			list = append(list, Mapping{Path: mount})
		}
		return list
	}
	for _, path := range r.Paths() {
		for _, m := range r.MappingsAt(trimSlash(cleanPrefix(path))) {
			if !slices.Contains(list, m) {
				list = append(list, m)
			}
		}
	}
	return list
}

// MappingsAt returns those of the candidates for requests with a prefix.
func (r *Route) MappingsAt(prefix string) (list []Mapping) {
	for _, template := range r.Files.Try {
		before, after, _ := strings.Cut(template, "{")
		dir := trimSlash(string(CleanPath([]byte(before))))
		switch after = "{" + after; {
		case strings.Contains(before, "?"):
		case strings.HasPrefix(after, PathPlaceholder):
			list = append(list, Mapping{Dir: dir})
		case strings.HasPrefix(after, RestPlaceholder) && !isInName(before):
			list = append(list, Mapping{Path: prefix, Dir: dir})
		}
	}
	return list
}

// MappingOf returns the one by which requests with a prefix find a file, or the zero value.
func (r *Route) MappingOf(prefix, name string) Mapping {
	if r.StripPrefix {
		return Mapping{Path: prefix}
	}
	for _, m := range r.MappingsAt(prefix) {
		if _, ok := m.Below(name); ok {
			return m
		}
	}
	return Mapping{}
}

// MappingBetween returns the one that a cleaned path and the name of its file imply, if they end alike.
func MappingBetween(path, name string) (m Mapping, ok bool) {
	p, n := strings.LastIndexByte(path, '/'), strings.LastIndexByte(name, '/')
	if p < 0 || !strings.HasPrefix(name[n:], path[p:]) { // the name may be an index, or have a further extension
		return Mapping{}, false
	}
	for m = (Mapping{Path: path[:p], Dir: name[:n]}); m.Path != "" && strings.HasSuffix(m.Dir, m.Path[strings.LastIndexByte(m.Path, '/'):]); {
		m.Path, m.Dir = m.Path[:strings.LastIndexByte(m.Path, '/')], m.Dir[:strings.LastIndexByte(m.Dir, '/')]
	}
	return m, true
}

// IsExceptionTo reports whether the route has candidates, and o responds to all other requests around it. That response
// says nothing about the files which the candidates name.
func (r *Route) IsExceptionTo(o *Route) bool {
	if len(r.Files.Try) == 0 || o.Respond.Status == 0 || o.Exact || o.IsConditional() {
		return false
	}
	return !slices.ContainsFunc(r.Paths(), func(own string) bool {
		return !slices.ContainsFunc(o.Paths(), func(around string) bool { return covers(cleanPrefix(around), []byte(cleanPrefix(own))) })
	})
}

// MayLeadTo reports whether the route's fallback, its rewrite or one of its candidates may give a file.
func (r *Route) MayLeadTo(name string) bool {
	return name == r.Files.Fallback || mayGive(r.Rewrite, name) || slices.ContainsFunc(r.Files.Try, func(t string) bool { return mayGive(t, name) })
}

func (r *Route) checkTry(report option.Report, at string, captures int) {
	f := &r.Files
	switch {
	case len(f.Try) == 0:
	case len(f.Try) > maxCandidates:
		report(at, nil, fmt.Sprintf("has more than %d candidates", maxCandidates))
	case r.StripPrefix:
		report(at, f.Try, "cannot be used with strip_prefix: {rest} already lacks the prefix")
	case f.TryHTML:
		report(at, f.Try, `replaces try_html: add the candidate "{path}.html"`)
	}
	for _, template := range f.Try {
		path, query, _ := strings.Cut(template, "?")
		switch {
		case !isTarget(template):
			report(at, template, `must be a path below root, in which {rest}, {path} or a capture such as {1} may stand for a part of the request's, as in "/build/{rest}"`)
		case lacksCapture(template, captures) != "":
			report(at, template, lacksCapture(template, captures))
		case IsFixed(path) && (query != "" || strings.HasSuffix(path, ".php")) && !strings.HasSuffix(path, "/") && r.ScriptIn([]byte(path)) == nil:
			report(at, template, "names a script that does not run unless it is in fastcgi.scripts")
		}
	}
}
