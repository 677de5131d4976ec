package route

import (
	"slices"
	"strings"
)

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

// mappings returns where the route's files are found. A candidate that is fixed or made of captures adds none.
func (r *Route) mappings() (list []Mapping) {
	if !r.Remaps() {
		return []Mapping{{}}
	}
	for _, path := range r.Paths() {
		prefix := trimSlash(cleanPrefix(path))
		if r.StripPrefix {
			list = append(list, Mapping{Path: prefix})
		} else {
			list = union(list, r.MappingsAt(prefix)...)
		}
	}
	return list
}

// Remaps reports whether the route may give a file for another path than its name.
func (r *Route) Remaps() bool { return r.StripPrefix || len(r.Files.Try) > 0 }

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

// htmlSuffix is what try_html adds to a path.
const htmlSuffix = ".html"

// pageSuffixes returns what the route may add to a path to find its file.
func (r *Route) pageSuffixes() (list []string) {
	if r.Files.TriesHTML() {
		list = append(list, htmlSuffix)
	}
	for _, template := range r.Files.Try {
		path, _, _ := strings.Cut(template, "?")
		if suffix := path[strings.LastIndexByte(path, '}')+1:]; !IsFixed(path) && suffix != "" && !strings.HasSuffix(suffix, "/") {
			list = append(list, suffix)
		}
	}
	return list
}

// shareRoots tells each route what the others with its root say about the files there. A route that takes requests from
// them, or finds their files by other paths, gets their hide.
func shareRoots(routes []*Entry) {
	type shared struct {
		published bool // some route has files at the paths of their names
		fallbacks []string
		hide      Hide
	}
	routes = slices.DeleteFunc(slices.Clone(routes), func(e *Entry) bool { return e.Root == "" })
	roots := map[string]shared{}
	for _, e := range routes {
		root := roots[e.Root]
		root.published = root.published || slices.Contains(e.Mappings, Mapping{})
		if e.Files.Fallback != "" {
			root.fallbacks = union(root.fallbacks, e.Files.Fallback)
		}
		if !e.IsConditional() {
			root.hide = union(root.hide, e.Hide...)
		}
		roots[e.Root] = root
	}
	for _, e := range routes {
		root := roots[e.Root]
		if e.Fallbacks = root.fallbacks; e.IsConditional() || len(e.Files.Try) > 0 {
			e.Hide = union(e.Hide, root.hide...)
		}
		if len(e.Files.Try) > 0 && root.published {
			e.Mappings = union(e.Mappings, Mapping{})
		}
	}
}
