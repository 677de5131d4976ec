package nginx

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// prefixDir is what relative roots begin with in the packages of Debian and others.
const prefixDir = "/usr/share/nginx/"

// rootOf returns the root or alias in force. An alias keeps its final slash.
func (c *converter) rootOf(r request) string {
	d := r.scope.last("root")
	if d == nil {
		return prefixDir + "html"
	}
	dir := c.expand(r, d.Arg(0))
	if !strings.HasPrefix(dir, "/") {
		dir = prefixDir + dir
	}
	if d.Name == "alias" && strings.HasSuffix(dir, "/") {
		return strings.TrimSuffix(path.Clean(dir), "/") + "/"
	}
	return strings.TrimSuffix(path.Clean(dir), "/")
}

// alias returns the location whose alias is in force, or nil.
func (s *scope) alias() *scope {
	if d := s.last("root"); d != nil && d.Name == "alias" {
		return s.holder("root")
	}
	return nil
}

// fileOf returns the file for a request's present path. The request may need another pattern for that.
func (c *converter) fileOf(r request) (request, string) {
	root, rest := c.rootOf(r), r.uri
	if l := r.scope.alias(); l != nil && l.re != nil {
		rest = ""
	} else if l != nil {
		r, rest = c.after(r, l.path)
	}
	return r, joinFile(root, rest)
}

func joinFile(dir, rest string) string {
	return strings.NewReplacer("//", "/", "/"+vPath, vPath).Replace(dir + rest)
}

// candidateOf returns the path and the file that an argument of try_files stands for.
func (c *converter) candidateOf(r request, name string) (_ request, uri, file string) {
	uri = r.whole(c.expand(r, name))
	if l := r.scope.alias(); l == nil || l.re != nil || !strings.Contains(name, "$") || !strings.HasPrefix(r.lead(uri), l.path) {
		return r, uri, joinFile(c.rootOf(r), uri)
	}
	own := r.uri
	r.uri = uri
	r, file = c.fileOf(r)
	r.uri = own
	return r, uri, file
}

var directoryPath = pattern.Must("/$")

// serveFiles answers with the first file that exists of those that try_files names, or with the request's own.
func (c *converter) serveFiles(r request, guards draft.Guards, names []string) answer {
	if r.scope.last("root") == nil && r.scope == r.server.scope && c.isBare {
		return r.respond(404)
	}
	type file struct{ uri, path string }
	var list []file
	if names == nil {
		var own string
		r, own = c.fileOf(r)
		list = []file{{r.uri, own}, {r.uri + "/", own + "/"}}
	}
	for _, name := range names {
		var f file
		r, f.uri, f.path = c.candidateOf(r, strings.TrimSuffix(name, "/"))
		if l := r.scope.alias(); !strings.HasSuffix(name, "/") {
			list = append(list, f)
		} else if l == nil || l.re == nil { // there, nginx does not go on in the directory that it has found
			list = append(list, file{f.uri + "/", f.path + "/"})
		}
	}
	a := c.begin(r, guards)
	a.dir = fixedDir(c.rootOf(r) + "/")
	c.addHeaders(r, &a)
	for _, f := range list {
		known := r.settled(f.uri)
		switch {
		case isUnknown(f.path) || strings.Contains(f.path, vHost):
			return r.unable(firstOf(r.scope.own["try_files"], r.scope.all("root"), []*directive{r.scope.d}), lacks(f.path))
		case !strings.HasSuffix(f.uri, "/") && strings.HasSuffix(known, "/"): // a directory is no file
		case !strings.HasSuffix(f.uri, "/") || names == nil && f.uri == r.uri && !isFixed(f.uri):
			a.files = append(a.files, candidate{path: f.path})
		case names == nil && f.uri == r.uri:
		case c.mayBeDirectory(r, f.uri):
			a = c.addIndex(r, a, strings.TrimRight(f.uri, "/"), strings.TrimRight(f.path, "/"))
		}
	}
	if d := r.scope.last("root"); d != nil && !strings.HasPrefix(c.expand(r, d.Arg(0)), "/") {
		a.Notes = append(a.Notes, remark(d, "the path is taken to be below "+prefixDir))
	}
	c.checkErrorPages(r, &a, "")
	return a
}

func firstOf(lists ...[]*directive) *directive { return slices.Concat(lists...)[0] }

// mayBeDirectory reports whether requests are likely to name a directory with a path, to which a slash has been added.
func (c *converter) mayBeDirectory(r request, uri string) bool {
	if known := r.settled(uri); isFixed(known) {
		return path.Ext(strings.TrimSuffix(known, "/")) == ""
	}
	return c.Overlap(c.prefix(r.zone), r.pattern, directoryPath)
}

// fixedDir returns the directory that all files of a template are in.
func fixedDir(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if strings.HasPrefix("${"+rest, vPath) {
		return strings.TrimSuffix(fixed, "/")
	}
	return fixed[:max(strings.LastIndex(fixed, "/"), 0)]
}

// addIndex adds the candidates for a directory's index, which nginx answers in the location of its own path.
func (c *converter) addIndex(r request, a answer, uri, dir string) answer {
	names, d := []string{"index.html"}, r.scope.d
	if lines := r.scope.all("index"); lines != nil {
		names, d = nil, lines[0]
		for _, line := range lines {
			names = append(names, line.Args...)
		}
	}
	// The candidate "dir/" is index.php if that is a script, and else index.html.
	htmlFirst := slices.Contains(names[:max(slices.Index(names, "index.php"), 0)], "index.html")
	for _, name := range names {
		if strings.HasPrefix(name, "/") || strings.Contains(name, "$") {
			if r.scope.own["try_files"] == nil {
				a.Notes = append(a.Notes, note(d, "a directory without an index of its own gets 404"))
			}
			continue
		}
		before := a.Service
		if a = c.followIndex(r, a, d, uri, name); a.Status != 0 {
			return a
		}
		f := candidate{path: joinFile(dir, "/"+name)}
		switch runs := a.Service != before || a.Service != "" && strings.HasSuffix(name, ".php"); {
		case strings.HasSuffix(name, ".php") && !runs: // the source is never sent
			continue
		case name == "index.php", name == "index.html" && (!htmlFirst || !c.runsIndex(r, uri)):
			f.path = joinFile(dir, "/")
		}
		if !strings.HasPrefix(name, "index.") && (!r.exact || !strings.HasSuffix(r.zone, "/")) && !r.isIndex && !isFixed(uri) {
			a.Notes = append(a.Notes, note(d, "a directory without its final slash gets "+name+" at once, instead of a redirect"))
		}
		if !slices.Contains(a.files, f) {
			a.files = append(a.files, f)
		}
	}
	return a
}

// indexAnswers returns the answers for an index in the zone's own directory and in those below it, as far as requests can name these.
func (c *converter) indexAnswers(r request, d *directive, uri, name string) (answers []answer) {
	r.internal, r.isIndex, r.relocated, r.cause, r.notes, r.bypassed = true, true, true, d, nil, nil
	top := strings.TrimSuffix(strings.ReplaceAll(uri, vPath, strings.TrimSuffix(r.lead(vPath), "/")), "/")
	dirs := []string{top}
	if !isFixed(top) || !r.exact && !r.pattern.Matches(strings.TrimSuffix(r.lead(vPath), "/")+"/") {
		dirs = nil
	}
	if !isFixed(r.settled(uri)) {
		dirs = append(dirs, uri)
	}
	for _, dir := range dirs {
		r.uri, r.onlyFiles = dir+"/"+name, true
		if found := c.locate(r); len(found) > 0 {
			answers = append(answers, found[len(found)-1])
		}
	}
	return answers
}

func (c *converter) runsIndex(r request, uri string) bool {
	return !r.isIndex && slices.ContainsFunc(c.indexAnswers(r, r.scope.d, uri, "index.php"), func(a answer) bool { return a.Scripts != nil })
}

// followIndex adds what the location of an index does to it.
func (c *converter) followIndex(r request, a answer, d *directive, uri, name string) answer {
	if r.isIndex {
		return a
	}
	answers := c.indexAnswers(r, d, uri, name)
	for i, index := range answers {
		switch {
		case index.from.location() == r.scope.location():
		case index.Status == 403 || index.Status == 404:
			if name == "index.php" && i == 0 { // rules do not hold for the first script
				return a
			}
		case index.Scripts != nil:
			// A wildcard matches only scripts that exist.
			if last := answers[len(answers)-1]; last.Scripts != nil && !isFixed(r.settled(last.files[0].path)) {
				index.Scripts = []string{"/index.php", "/**/" + name}
			}
			a.Notes = append(a.Notes, index.Notes...)
			a = c.merge(r, d, a, index)
		case index.Status != 0 || index.Service != "" || index.dir != a.dir:
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("%s is sent as a file of this location, although nginx gives it that of line %d", name, index.At.Line)))
		default:
			a = c.merge(r, d, a, index)
		}
	}
	return a
}

// isDownloads reports whether a location is a directory for X-Accel-Redirect.
func (l *scope) isDownloads() bool {
	return l.own["internal"] != nil && l.re == nil && !l.exact && l.handler == nil && l.last("root") != nil &&
		!strings.Contains(l.last("root").Arg(0), "$") && len(l.script.steps) == 0 && l.own["try_files"] == nil
}

// downloads returns the option accel_redirect.
func (c *converter) downloads(r request, passed draft.Guards) map[string]string {
	dirs := map[string]string{}
	for _, l := range r.server.internals {
		if l.isDownloads() && !c.restricts(r, l, passed) {
			r.scope, r.uri = l, l.path
			_, dir := c.fileOf(r)
			dirs[strings.TrimSuffix(l.path, "/")+"/"] = path.Clean(dir)
		}
	}
	return dirs
}
