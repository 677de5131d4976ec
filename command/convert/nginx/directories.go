package nginx

import (
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
	"github.com/rondel-project/rondel/command/convert/draft"
)

// directory is one that a server has on this machine.
type directory struct {
	path   string // in URLs, without a final slash
	inRoot string // below its root or alias
	onDisk string
}

// tree has the directories below a root.
type tree struct {
	names      []string
	isComplete bool
}

// directoriesOf returns the directories below a server's roots and aliases.
func (c *conversion) directoriesOf(s *server) []directory {
	found := c.findingsOf(s)
	if found.directories != nil {
		return found.directories
	}
	found.directories = []directory{}
	isSeen := map[string]bool{}
	for _, l := range append([]*scope{s.scope}, s.locations...) {
		root, prefix := l.last("root").Arg(0), ""
		if alias := l.alias(); alias != nil {
			prefix = strings.TrimSuffix(alias.path, "/")
		}
		if !strings.HasPrefix(root, "/") || isSeen[prefix+" "+root] {
			continue
		}
		isSeen[prefix+" "+root] = true
		for _, name := range c.directoriesIn(path.Clean(root)) {
			found.directories = append(found.directories, directory{prefix + name, name, root + name})
		}
	}
	return found.directories
}

// directoriesIn searches a root within the same limits as for links.
func (c *conversion) directoriesIn(root string) []string {
	if _, known := c.dirs[root]; !known {
		granted := min(maxFiles/4, maxFiles-c.dirsSeen)
		left := granted
		names, isComplete := rootlinks.Directories(root, &left)
		c.dirs[root] = tree{names, isComplete}
		c.dirsSeen += granted - left
	}
	return c.dirs[root].names
}

// findDirectory returns the path, with a final slash, of the first directory in a request's root that passes a test, or "".
// It reports whether it could search the whole root on this machine.
func (r request) findDirectory(passes func(directory) bool) (found string, isSearched bool) {
	root := r.root()
	if !isDirectory(root) || r.scope.alias() != nil || r.conv.dirsMatched > maxDirectoryMatches {
		return "", false
	}
	root = path.Clean(root)
	names := append([]string{""}, r.conv.directoriesIn(root)...)
	r.conv.dirsMatched += len(names)
	for _, name := range names {
		if passes(directory{name, name, root + name}) {
			return name + "/", true
		}
	}
	return "", r.conv.dirs[root].isComplete
}

// checkDirectoryAtNewPath reports that a directory gets another redirect to its final slash if a request's path has changed.
// That is only advice if the new path can name no directory on this machine.
func checkDirectoryAtNewPath(r request) []draft.Note {
	paths := r.paths()
	if !r.patterns.Overlap(paths, withoutExtension) {
		return nil
	}
	n := note(r.cause, "Rondel adds a directory's missing final slash to the request's path, but nginx redirects to the new path: if that matters, give the directory an exact route with respond")
	dir, isSearched := r.findDirectory(func(dir directory) bool { return paths.Matches(dir.path) })
	n.Minor = dir == "" && isSearched && !r.mayHaveTwoSlashes() // no name on the disk has those
	return []draft.Note{n}
}

// checkScriptDirectories reports the directories that a route for scripts treats differently from the request's location.
func checkScriptDirectories(r request) request {
	l := r.scope.location()
	if l.re == nil {
		return r
	}
	if _, known := r.conv.scriptNotes[l]; !known {
		r.conv.scriptNotes[l] = r.conv.notesAboutDirectories(l)
	}
	for _, n := range r.conv.scriptNotes[l] {
		r = r.with(n)
	}
	return r
}

// notesAboutDirectories returns a note for the first directory of each kind.
func (c *conversion) notesAboutDirectories(l *scope) (notes []draft.Note) {
	dirs := c.directoriesOf(l.server)
	isNamedLikeScript := func(d directory) bool {
		return strings.HasSuffix(d.path, ".php") && l.server.locationOf(d.path+"/a") == l
	}
	if i := slices.IndexFunc(dirs, isNamedLikeScript); i >= 0 {
		notes = append(notes, note(l.d, "the files in "+dirs[i].onDisk+" are sent, where nginx takes that directory for a script: rename it, or list it in hide"))
	}
	hasSkippedScript := func(d directory) bool {
		if dir := wellKnownAround(d.inRoot); dir == "" || isListable(dir) { // addWellKnownScripts has those
			return false
		}
		return slices.ContainsFunc(scriptsIn(d.onDisk), func(name string) bool { return l.server.locationOf(d.path+"/"+name) == l })
	}
	if i := slices.IndexFunc(dirs, hasSkippedScript); i >= 0 {
		notes = append(notes, note(l.d, "the scripts in "+dirs[i].onDisk+" do not run, because a wildcard skips names with a first dot: add them to fastcgi.scripts"))
	}
	return notes
}

// wellKnown is the only directory with a first dot that routes serve. A wildcard skips it all the same.
const wellKnown = "/.well-known"

// wellKnownAround returns the innermost .well-known in a path, or "".
func wellKnownAround(name string) string {
	if at := strings.LastIndex(name+"/", wellKnown+"/"); at >= 0 {
		return name[:at] + wellKnown
	}
	return ""
}

// isListable reports whether fastcgi.scripts would take a directory's name as it is.
func isListable(dir string) bool { return !strings.ContainsAny(dir, `*?[\`) && utf8.ValidString(dir) }

// addWellKnownScripts repeats a route's wildcards for each .well-known in its root that has scripts on this machine.
func (w *renderer) addWellKnownScripts(a *answer) {
	if !slices.ContainsFunc(a.Scripts, isInEveryDirectory) {
		return
	}
	dirs, known := w.wellKnownDirs[a.Root]
	if !known {
		for _, name := range w.conv.directoriesIn(a.Root) {
			if dir := wellKnownAround(name); dir != "" && isListable(dir) && !slices.Contains(dirs, dir) && scriptsIn(a.Root+name) != nil {
				dirs = append(dirs, dir)
			}
		}
		w.wellKnownDirs[a.Root] = dirs
	}
	for _, script := range a.Scripts {
		if !isInEveryDirectory(script) {
			continue
		}
		for _, dir := range dirs {
			a.Scripts = append(slices.Clip(a.Scripts), dir+script)
		}
	}
}

// scriptsIn returns the names of the PHP files in a directory on this machine.
func scriptsIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the search for links reports what cannot be read
	for _, e := range entries {
		if path.Ext(e.Name()) == ".php" {
			names = append(names, e.Name())
		}
	}
	return names
}

// locationOf returns the location that nginx chooses for a path, or the server's own scope.
func (s *server) locationOf(path string) *scope {
	found, regexes := s.descend(path, true)
	for {
		i := slices.IndexFunc(regexes, func(l *scope) bool { return l.re.Matches(path) })
		if i < 0 {
			return found
		}
		found, regexes = regexes[i], regexes[i].regexes
	}
}
