package nginx

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
	"github.com/rondel-project/rondel/command/convert/draft"
)

// directory is one that a server has on this machine.
type directory struct {
	path   string // in URLs, without a final slash
	onDisk string
}

// directoriesOf returns the directories below a server's roots and aliases.
func (c *converter) directoriesOf(s *server) []directory {
	if s.directories != nil {
		return s.directories
	}
	s.directories = []directory{}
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
			s.directories = append(s.directories, directory{prefix + name, root + name})
		}
	}
	return s.directories
}

// directoriesIn searches a root within the same limits as for links.
func (c *converter) directoriesIn(root string) []string {
	if _, known := c.dirs[root]; !known {
		granted := min(maxFiles/4, maxFiles-c.dirsSeen)
		left := granted
		c.dirs[root] = rootlinks.Directories(root, &left)
		c.dirsSeen += granted - left
	}
	return c.dirs[root]
}

// checkScriptDirectories reports the directories that a route for scripts treats differently from the request's location.
func (c *converter) checkScriptDirectories(r request) request {
	l := r.scope.location()
	if l.re == nil {
		return r
	}
	if _, known := c.scriptNotes[l]; !known {
		c.scriptNotes[l] = c.notesAboutDirectories(l)
	}
	for _, n := range c.scriptNotes[l] {
		r = r.with(n)
	}
	return r
}

// notesAboutDirectories returns a note for the first directory of each kind.
func (c *converter) notesAboutDirectories(l *scope) (notes []draft.Note) {
	dirs := c.directoriesOf(l.server)
	isNamedLikeScript := func(d directory) bool {
		return strings.HasSuffix(d.path, ".php") && l.server.locationOf(d.path+"/a") == l
	}
	if i := slices.IndexFunc(dirs, isNamedLikeScript); i >= 0 {
		notes = append(notes, note(l.d, "the files in "+dirs[i].onDisk+" are sent, where nginx takes that directory for a script: rename it, or list it in hide"))
	}
	hasSkippedScript := func(d directory) bool {
		if !strings.Contains(d.path+"/", "/.well-known/") {
			return false
		}
		entries, _ := os.ReadDir(d.onDisk) // the search for links reports what cannot be read
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
			return path.Ext(e.Name()) == ".php" && l.server.locationOf(d.path+"/"+e.Name()) == l
		})
	}
	if i := slices.IndexFunc(dirs, hasSkippedScript); i >= 0 {
		notes = append(notes, note(l.d, "the scripts in "+dirs[i].onDisk+" do not run, because a wildcard skips names with a first dot: add them to fastcgi.scripts"))
	}
	return notes
}

// checkIndexesOfExpressions reports a directory whose path an expression takes only without the final slash, if the route of
// the expression does not find its index. nginx redirects to any directory, and a route only to one with an index.
func (c *converter) checkIndexesOfExpressions(s *server) {
	if s.patterns+len(s.spread) == 0 {
		return
	}
	for _, dir := range c.directoriesOf(s) {
		if !s.hasInnerIndex && withoutExtension.Matches(dir.path) { // all routes know its index
			continue
		}
		if c.dirsMatched += len(s.regexes); c.dirsMatched > maxDirectoryMatches {
			c.report(s.d, "there are too many directories to check, so one may get no redirect to its final slash: give all locations the same index")
			return
		}
		l, inner := s.locationOf(dir.path), s.locationOf(dir.path+"/")
		hasRoute := inner.path == dir.path+"/" && inner.hasOwnIndex()
		if l.re != nil && !hasRoute && l.mayRedirectToDirectory() && inner.indexIn(dir.onDisk) != "" && !c.findsIndexIn(l, dir.onDisk) {
			c.report(l.d, dir.path+" gets no redirect to its final slash, because this location's route finds no index there: give it an exact route with respond")
			return
		}
	}
}

// findsIndexIn reports whether the route of an expression finds an index in a directory. One that is only for names with an
// extension has no option index, and finds index.html only if it needs no option try either.
func (c *converter) findsIndexIn(l *scope, dir string) bool {
	if c.Overlap(l.re, withoutExtension) {
		return l.indexIn(dir) != ""
	}
	tries := l.own["try_files"]
	return (tries == nil || slices.Equal(tries[0].Args, []string{"$uri", "$uri/", "=404"})) && modeOf(dir+"/index.html").IsRegular()
}

// mayRedirectToDirectory reports whether a location looks for directories. Within an if, it has no try_files.
func (l *scope) mayRedirectToDirectory() bool {
	tries := l.own["try_files"]
	looks := tries == nil || slices.Contains(tries[0].Args, "$uri/") || l.own["if"] != nil
	return looks && l.handler == nil && l.own["return"] == nil && !l.refusesAll()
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
