package nginx

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// prefixDir is what relative roots begin with in the packages of Debian and others.
const prefixDir = "/usr/share/nginx/"

// root returns the root or alias in force. An alias keeps its final slash.
func (r request) root() string {
	d := r.scope.last("root")
	if d == nil {
		return prefixDir + "html"
	}
	dir := r.expand(d.Arg(0))
	if !strings.HasPrefix(dir, "/") {
		dir = prefixDir + dir
	}
	if d.Name == "alias" && strings.HasSuffix(dir, "/") {
		return strings.TrimSuffix(path.Clean(dir), "/") + "/"
	}
	return strings.TrimSuffix(path.Clean(dir), "/")
}

// rootKeepsSlash reports whether a name can follow nginx's root directly. nginx removes only one final slash, and none that a variable has.
func (r request) rootKeepsSlash() bool {
	d := r.scope.last("root")
	if d == nil || d.Name != "root" {
		return false
	}
	dir := r.expand(strings.TrimSuffix(d.Arg(0), "/"))
	return dir == "" || strings.HasSuffix(dir, "/")
}

// alias returns the location whose alias is in force, or nil.
func (s *scope) alias() *scope {
	if d := s.last("root"); d != nil && d.Name == "alias" {
		return s.holder("root")
	}
	return nil
}

// aliasStem returns "/a" for a location with an alias that "/a/x" and "/ax" are both appended to, or else "". It needs zones
// in a server with scripts: their route has the alias itself as its root, so "/ax" would be "x" in there, without the rules of "/a/x".
func (l *scope) aliasStem() string {
	stem := l.path
	if l.re != nil && l.re.Anchored && len(l.re.Heads) == 1 && l.re.Heads[0].Open {
		stem = l.re.Heads[0].Text
	}
	if l.alias() != l || l.exact || strings.HasSuffix(stem, "/") || strings.HasSuffix(l.last("root").Arg(0), "/") {
		return ""
	}
	return stem
}

// dirWithoutSlashInAlias returns "/a/" for a location like "location /a/ { alias /srv/a; }", or else "". That directory needs a zone,
// because nginx takes /srv/aindex.html for its index. A location with a handler looks for none.
func (l *scope) dirWithoutSlashInAlias() string {
	dir := l.path
	if l.re != nil && l.re.Matches(l.re.Lead) {
		dir = l.re.Lead
	}
	if l.alias() != l || l.handler != nil || !strings.HasSuffix(dir, "/") || strings.HasSuffix(numbered.ReplaceAllString(l.last("root").Arg(0), ""), "/") {
		return ""
	}
	return dir
}

// file returns the file for a request's present path. The request may need another pattern for that.
func (r request) file() (request, string) {
	root, rest := r.root(), r.uri
	if l := r.scope.alias(); l != nil && l.re != nil {
		rest = ""
	} else if l != nil {
		r, rest = r.after(l.path)
	}
	return r, joinFile(root, rest)
}

func joinFile(dir, rest string) string {
	return strings.NewReplacer("//", "/", "/"+vPath, vPath).Replace(dir + rest)
}

// candidateOf returns the path and the file that an argument of try_files stands for.
func candidateOf(r request, name string) (_ request, uri, file string) {
	uri = r.whole(strings.ReplaceAll(r.expand(name), vScheme, r.listener.scheme()))
	if l := r.scope.alias(); l == nil || l.re != nil || !strings.Contains(name, "$") || !strings.HasPrefix(r.lead(uri), l.path) {
		return r, uri, joinFile(r.root(), uri)
	}
	own := r.uri
	r.uri = uri
	r, file = r.file()
	r.uri = own
	return r, uri, file
}

var numbered = regexp.MustCompile(`\$[1-9]`)

var withoutExtension = pattern.Must("/[^./]*$")

// namesAliasDirectory reports whether requests name an alias itself in a server with scripts, and that is likely to be a directory.
func namesAliasDirectory(r request) bool {
	l := r.scope.alias()
	if l == nil || l.re != nil || !r.exact || r.uri != vPath || !slices.Contains(l.mountZones(), pattern.Head{Text: r.zone}) {
		return false
	}
	alias := r.root()
	return isDirectory(alias) || !isRegular(alias) && path.Ext(alias) == ""
}

// findsAliasDirectory reports whether requests name the directory of an alias, and the candidates of try_files look for it.
func findsAliasDirectory(r request, names []string) bool {
	return namesAliasDirectory(r) && (names == nil || slices.Contains(names, "$uri/"))
}

// serveFiles answers with the first file that exists of those that try_files names, or with the request's own.
func serveFiles(r request, guards draft.Guards, names []string) answer {
	l := r.scope.alias()
	if findsAliasDirectory(r, names) { // it only gets its final slash
		a := beginAnswer(r, guards)
		a.dir, a.index = strings.TrimSuffix(r.root(), "/"), noIndex
		a.files = []candidate{{path: a.dir + "/" + vRest + "/"}}
		addHeaders(r, &a)
		return a
	}
	if _, hasCaptures := r.variables["1"]; l != nil && l != r.scope.location() && !hasCaptures && numbered.MatchString(l.last("root").Arg(0)) {
		r = r.with(note(l.last("root"), "the alias has lost its capture in a location within this one, so nginx finds no file there, and Rondel may find an index: give that location its own alias"))
	}
	type file struct{ name, uri, path string }
	var list []file
	if names == nil {
		var own string
		r, own = r.file()
		list = []file{{"", r.uri, own}, {"", r.uri + "/", own + "/"}}
	}
	for _, name := range names {
		f := file{name: name}
		r, f.uri, f.path = candidateOf(r, strings.TrimSuffix(name, "/"))
		if !strings.HasSuffix(name, "/") {
			list = append(list, f)
		} else if l == nil || l.re == nil { // there, nginx does not go on in the directory that it has found
			list = append(list, file{name, f.uri + "/", f.path + "/"})
		} else {
			n := note(r.scope.own["try_files"][0], name+" is left out: nginx appends the whole path to this alias, where it rarely finds a directory: remove the candidate")
			n.Minor = !isFixed(r.root()) || !slices.ContainsFunc(r.conv.directoriesIn(path.Clean(r.root())), l.re.Matches)
			r = r.with(n)
		}
	}
	a := beginAnswer(r, guards)
	a.dir = fixedDir(r.root() + "/")
	if addHeaders(r, &a); r.mediaType != "" {
		a.headers["Content-Type"] = r.mediaType
	}
	for _, f := range list {
		known := r.settled(f.uri)
		isForFile := !strings.HasSuffix(cmp.Or(f.name, f.uri), "/") // nginx looks for a directory only if the argument, as written, ends in a slash
		if f.uri == r.uri+"/" && isFixed(f.uri+f.path) && !r.isIndex && !strings.HasSuffix(r.uri, "/") && isDirectory(f.path) {
			a.Notes = append(a.Notes, note(r.cause, "the new path names a directory, so nginx redirects to "+f.uri+", and Rondel does not: write that slash, or a redirect"))
		}
		switch {
		case !isOfPath(f.path) && names != nil && isOfPath(r.root()) && isOfPath(r.uri) && strings.Contains(f.name, "$") && f.name != "$uri":
			d := r.scope.own["try_files"][0]
			a.Notes = append(a.Notes, note(d, "the candidate "+f.name+" is left out: "+r.site.lacks(d, f.path)))
		case !isOfPath(f.path):
			d := firstOf(r.scope.own["try_files"], r.scope.all("root"), []*directive{r.scope.d})
			return r.unable(d, r.site.lacks(d, f.path))
		case isForFile && strings.HasSuffix(known, "/"): // a directory is no file
		case !strings.HasSuffix(f.uri, "/") || names == nil && f.uri == r.uri && !isFixed(f.uri):
			a.files = append(a.files, candidate{path: f.path})
			a.Notes = append(a.Notes, checkCandidate(r, a, f.uri)...)
		case names == nil && f.uri == r.uri:
		case r.noDirAt != "" && known == r.settled(r.noDirAt)+"/": // an earlier test has let no directory pass
		case f.uri == vPath+"/" && !isFixed(f.path), mayBeDirectory(r, f.uri), isDirectory(r.settled(f.path)):
			a = addDirectory(r, a, strings.TrimRight(f.uri, "/"), strings.TrimRight(f.path, "/"))
			switch {
			case r.uri == vPath+"/" && !r.isIndex:
				a.Notes = append(a.Notes, note(r.cause, "a directory gets a redirect to its final slash, which nginx adds without one: let this line redirect too"))
			case !strings.Contains(f.name, "$") && len(f.name) > 1 && r.scope.alias() == nil && !r.isIndex:
				a.Notes = append(a.Notes, note(r.scope.own["try_files"][0], "the index of "+f.name+" is sent, where nginx redirects there: name the index file in the candidate"))
			case r.uri == vPath && r.query != vQuery && r.cause.Name == "set" && !r.isIndex:
				a.Notes = append(a.Notes, note(r.cause, "the new query is lost where a directory is redirected to its final slash: remove the line if only files are sent here"))
			case isFixed(f.uri), r.isIndex, joinFile(f.uri, "") == vPath+"/":
			case names == nil, joinFile(f.uri, "") == r.uri+"/":
				a.Notes = append(a.Notes, checkDirectoryAtNewPath(r)...)
			case r.scope.alias() == nil:
				a.Notes = append(a.Notes, note(r.scope.own["try_files"][0], "Rondel adds a missing final slash to the request's path, but nginx redirects to "+f.name+": name the index file in the candidate"))
			}
		}
	}
	if d := r.scope.last("root"); d != nil && !strings.HasPrefix(r.expand(d.Arg(0)), "/") {
		a.Notes = append(a.Notes, remark(d, "the path is taken to be below "+prefixDir))
	}
	checkErrorPages(r, &a, "")
	return a
}

func firstOf(lists ...[]*directive) *directive { return slices.Concat(lists...)[0] }

// mayBeDirectory reports whether requests are likely to name a directory with a path, to which a slash has been added.
func mayBeDirectory(r request, uri string) bool {
	if known := r.settled(uri); isFixed(known) {
		l, _ := r.server.descend(known, true)
		own := r.scope.location()
		isOneOfMany := uri == vPath+"/" && own.re == nil && !own.exact && own.path != r.zone // another location has made it a zone
		isPrefix := l.path == known || r.found.hasZoneBelow(known)
		return isPrefix || isOneOfMany || path.Ext(strings.TrimSuffix(known, "/")) == ""
	}
	return r.patterns.Overlap(r.zonePaths(), r.pattern, withoutExtension)
}

// fixedDir returns the directory that all files of a template are in.
func fixedDir(template string) string {
	fixed, rest, _ := strings.Cut(template, "${")
	if strings.HasPrefix("${"+rest, vPath) {
		return strings.TrimSuffix(fixed, "/")
	}
	return fixed[:max(strings.LastIndex(fixed, "/"), 0)]
}
