package request

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// PrefixDir is what relative roots begin with in the packages of Debian and others.
const PrefixDir = "/usr/share/nginx/"

// Root returns the root or alias in force. An alias keeps its final slash.
func (r Request) Root() string {
	d := r.Scope.Last("root")
	if d == nil {
		return PrefixDir + "html"
	}
	dir := r.Expand(d.Arg(0))
	if !strings.HasPrefix(dir, "/") {
		dir = PrefixDir + dir
	}
	if d.Name == "alias" && strings.HasSuffix(dir, "/") {
		return strings.TrimSuffix(path.Clean(dir), "/") + "/"
	}
	return strings.TrimSuffix(path.Clean(dir), "/")
}

// RootKeepsSlash reports whether a name can follow nginx's root directly. nginx removes only one final slash, and none that a variable has.
func (r Request) RootKeepsSlash() bool {
	d := r.Scope.Last("root")
	if d == nil || d.Name != "root" {
		return false
	}
	dir := r.Expand(strings.TrimSuffix(d.Arg(0), "/"))
	return dir == "" || strings.HasSuffix(dir, "/")
}

// File returns the file for a request's present path. The request may need another pattern for that.
func (r Request) File() (Request, string) {
	root, rest := r.Root(), r.URI
	if l := r.Scope.Alias(); l != nil && l.Regex != nil {
		rest = ""
	} else if l != nil {
		r, rest = r.After(l.Path)
	}
	return r, tmpl.JoinFile(root, rest)
}

// CandidateOf returns the path and the file that an argument of try_files stands for.
func CandidateOf(r Request, name string) (_ Request, uri, file string) {
	uri = r.Whole(strings.ReplaceAll(r.Expand(name), tmpl.Scheme, r.Listener.Scheme()))
	if l := r.Scope.Alias(); l == nil || l.Regex != nil || !strings.Contains(name, "$") || !strings.HasPrefix(r.Lead(uri), l.Path) {
		return r, uri, tmpl.JoinFile(r.Root(), uri)
	}
	own := r.URI
	r.URI = uri
	r, file = r.File()
	r.URI = own
	return r, uri, file
}

var withoutExtension = pattern.Must("/[^./]*$")

// namesAliasDirectory reports whether requests name an alias itself in a server with scripts, and that is likely to be a directory.
func namesAliasDirectory(r Request) bool {
	l := r.Scope.Alias()
	if l == nil || l.Regex != nil || !r.Exact || r.URI != tmpl.Path || !slices.Contains(l.MountZones(), pattern.Head{Text: r.Zone}) {
		return false
	}
	alias := r.Root()
	return IsDirectory(alias) || !site.IsRegular(alias) && path.Ext(alias) == ""
}

// FindsAliasDirectory reports whether requests name the directory of an alias, and the candidates of try_files look for it.
func FindsAliasDirectory(r Request, names []string) bool {
	return namesAliasDirectory(r) && (names == nil || slices.Contains(names, "$uri/"))
}

// MayBeDirectory reports whether requests are likely to name a directory with a path, to which a slash has been added.
func MayBeDirectory(r Request, uri string) bool {
	if known := r.Settled(uri); tmpl.IsFixed(known) {
		l, _ := r.Server.Descend(known, true)
		own := r.Scope.Location()
		isOneOfMany := uri == tmpl.Path+"/" && own.Regex == nil && !own.Exact && own.Path != r.Zone // another location has made it a zone
		isPrefix := l.Path == known || r.Found.hasZoneBelow(known)
		return isPrefix || isOneOfMany || path.Ext(strings.TrimSuffix(known, "/")) == ""
	}
	return r.Patterns.Overlap(r.ZonePaths(), r.Pattern, withoutExtension)
}

// Directory is one that a server has on this machine.
type Directory struct {
	Path   string // in URLs, without a final slash
	InRoot string // below its root or alias
	OnDisk string
}

// tree has the directories below a root.
type tree struct {
	names      []string
	isComplete bool
}

// DirectoriesOf returns the directories below a server's roots and aliases.
func (c *Conversion) DirectoriesOf(s *site.Server) []Directory {
	found := c.FindingsOf(s)
	if found.directories != nil {
		return found.directories
	}
	found.directories = []Directory{}
	isSeen := map[string]bool{}
	for _, l := range append([]*site.Scope{s.Scope}, s.Locations...) {
		root, prefix := l.Last("root").Arg(0), ""
		if alias := l.Alias(); alias != nil {
			prefix = strings.TrimSuffix(alias.Path, "/")
		}
		if !strings.HasPrefix(root, "/") || isSeen[prefix+" "+root] {
			continue
		}
		isSeen[prefix+" "+root] = true
		for _, name := range c.DirectoriesIn(path.Clean(root)) {
			found.directories = append(found.directories, Directory{prefix + name, name, root + name})
		}
	}
	return found.directories
}

// DirectoriesIn searches a root within the same limits as for links.
func (c *Conversion) DirectoriesIn(root string) []string {
	if _, known := c.dirs[root]; !known {
		granted := min(MaxFiles/4, MaxFiles-c.dirsSeen)
		left := granted
		names, isComplete := rootlinks.Directories(root, &left)
		c.dirs[root] = tree{names, isComplete}
		c.dirsSeen += granted - left
	}
	return c.dirs[root].names
}

// FindDirectory returns the path, with a final slash, of the first directory in a request's root that passes a test, or "".
// It reports whether it could search the whole root on this machine.
func (r Request) FindDirectory(passes func(Directory) bool) (found string, isSearched bool) {
	root := r.Root()
	if !IsDirectory(root) || r.Scope.Alias() != nil || r.Conv.DirsMatched > MaxDirectoryMatches {
		return "", false
	}
	root = path.Clean(root)
	names := append([]string{""}, r.Conv.DirectoriesIn(root)...)
	r.Conv.DirsMatched += len(names)
	for _, name := range names {
		if passes(Directory{name, name, root + name}) {
			return name + "/", true
		}
	}
	return "", r.Conv.dirs[root].isComplete
}

// CheckDirectoryAtNewPath reports that a directory gets another redirect to its final slash if a request's path has changed.
// That is only advice if the new path can name no directory on this machine.
func CheckDirectoryAtNewPath(r Request) []draft.Note {
	paths := r.Paths()
	if !r.Patterns.Overlap(paths, withoutExtension) {
		return nil
	}
	n := site.Note(r.Cause, "Rondel adds a directory's missing final slash to the request's path, but nginx redirects to the new path: if that matters, give the directory an exact route with respond")
	dir, isSearched := r.FindDirectory(func(dir Directory) bool { return paths.Matches(dir.Path) })
	n.Minor = dir == "" && isSearched && !r.MayHaveTwoSlashes() // no name on the disk has those
	return []draft.Note{n}
}

// CheckScriptDirectories reports the directories that a route for scripts treats differently from the request's location.
func CheckScriptDirectories(r Request) Request {
	l := r.Scope.Location()
	if l.Regex == nil {
		return r
	}
	if _, known := r.Conv.scriptNotes[l]; !known {
		r.Conv.scriptNotes[l] = r.Conv.notesAboutDirectories(l)
	}
	for _, n := range r.Conv.scriptNotes[l] {
		r = r.With(n)
	}
	return r
}

// notesAboutDirectories returns a note for the first directory of each kind.
func (c *Conversion) notesAboutDirectories(l *site.Scope) (notes []draft.Note) {
	dirs := c.DirectoriesOf(l.Server)
	isNamedLikeScript := func(d Directory) bool {
		return strings.HasSuffix(d.Path, ".php") && l.Server.LocationOf(d.Path+"/a") == l
	}
	if i := slices.IndexFunc(dirs, isNamedLikeScript); i >= 0 {
		notes = append(notes, site.Note(l.Directive, "the files in "+dirs[i].OnDisk+" are sent, where nginx takes that directory for a script: rename it, or list it in hide"))
	}
	hasSkippedScript := func(d Directory) bool {
		if dir := WellKnownAround(d.InRoot); dir == "" || IsListable(dir) { // addWellKnownScripts has those
			return false
		}
		return slices.ContainsFunc(ScriptsIn(d.OnDisk), func(name string) bool { return l.Server.LocationOf(d.Path+"/"+name) == l })
	}
	if i := slices.IndexFunc(dirs, hasSkippedScript); i >= 0 {
		notes = append(notes, site.Note(l.Directive, "the scripts in "+dirs[i].OnDisk+" do not run, because a wildcard skips names with a first dot: add them to fastcgi.scripts"))
	}
	return notes
}

// wellKnown is the only directory with a first dot that routes serve. A wildcard skips it all the same.
const wellKnown = "/.well-known"

// WellKnownAround returns the innermost .well-known in a path, or "".
func WellKnownAround(name string) string {
	if at := strings.LastIndex(name+"/", wellKnown+"/"); at >= 0 {
		return name[:at] + wellKnown
	}
	return ""
}

// IsListable reports whether fastcgi.scripts would take a directory's name as it is.
func IsListable(dir string) bool { return !strings.ContainsAny(dir, `*?[\`) && utf8.ValidString(dir) }

// ScriptsIn returns the names of the PHP files in a directory on this machine.
func ScriptsIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the search for links reports what cannot be read
	for _, e := range entries {
		if path.Ext(e.Name()) == ".php" {
			names = append(names, e.Name())
		}
	}
	return names
}

// CheckDirectoryCandidate reports that a location for scripts does not run a directory's fastcgi_index before its fallback.
func CheckDirectoryCandidate(r Request, name string) []draft.Note {
	d := r.Scope.Own["try_files"][0]
	if r.Scope.Last("fastcgi_index") == nil || slices.Contains(d.Args, "=404") || !r.Patterns.Overlap(append(r.PresentPaths(), site.OrdinaryDirectory)...) {
		return nil
	}
	return []draft.Note{site.Note(d, "the candidate "+name+" is left out, so a directory does not run its fastcgi_index"+GiveScriptsALocation)}
}

// CheckOtherScript is for a location whose SCRIPT_FILENAME is fixed. The proxy also gives that script the headers of the route
// that matches the script's own path, and nginx does not.
func CheckOtherScript(r Request, d *site.Directive, script string) []draft.Note {
	l := r.Server.LocationOf(script)
	own := headerLines(r.Scope)
	isForeign := func(d *site.Directive) bool {
		return !slices.ContainsFunc(own, func(o *site.Directive) bool { return o.Name == d.Name && slices.Equal(o.Args, d.Args) })
	}
	if !slices.ContainsFunc(headerLines(l), isForeign) || l.RefusesAll() || !l.MayLendHeaders() {
		return nil
	}
	return []draft.Note{site.Note(d, fmt.Sprintf("the script also gets the headers of line %d: give both locations the same add_header and expires lines", l.Directive.Line))}
}

func headerLines(s *site.Scope) []*site.Directive {
	return slices.Concat(s.All("add_header"), s.All("expires"))
}

// MaxFiles is how many files and directories the search for links looks at, in all roots together. One root gets a quarter.
const MaxFiles = 200_000
