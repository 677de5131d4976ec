package nginx

import (
	"os"
	"path"
	"slices"
	"strings"
)

// nginx answers an index like a request for its own path. A directory needs a zone if that request has a way of its own.

const (
	maxIndexZones       = 200       // of a server, for the directories on this machine
	maxDirectoryMatches = 2_000_000 // of the servers' steps with all directories
)

// dirsOfNamedIndexes returns the directories whose index a location names by its whole path.
func (s *server) dirsOfNamedIndexes() (dirs []string) {
	for _, l := range slices.Concat(s.locations, s.regexes) {
		for _, file := range l.wholePaths() {
			dir, name := path.Split(file)
			around, _ := s.descend(dir, true)
			if names, _ := around.indexes(); dir != "/" && around.handler == nil && slices.Contains(names, name) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// wholePaths returns all paths of a location, or nil if they are no short list.
func (l *scope) wholePaths() (paths []string) {
	if l.exact {
		return []string{l.path}
	}
	if l.re == nil || !isSpread(l.re) {
		return nil
	}
	for _, h := range l.re.Heads {
		if h.Open {
			return nil
		}
		paths = append(paths, h.Text)
	}
	return paths
}

// hasZonesForIndexes reports whether the directories whose index gets a location's expression all lie in other zones than the request's.
func (r request) hasZonesForIndexes(l *scope) bool {
	if l.re == nil || r.uri != vPath+"/"+r.indexName || strings.Contains(r.indexName, "/") {
		return false
	}
	if paths := l.wholePaths(); paths != nil {
		lacksZone := func(file string) bool {
			dir, name := path.Split(file)
			return name == r.indexName && dir != r.zone && !r.found.hasZone(dir)
		}
		return !slices.ContainsFunc(paths, lacksZone)
	}
	around, _ := r.server.descend(l.re.Lead, false)
	return around.isZone() && len(around.path) > len(r.zone)
}

// dirsOfDivertedIndexes returns the directories on this machine whose index one of the server's own steps redirects or rewrites.
func (c *converter) dirsOfDivertedIndexes(s *server) (dirs []string) {
	steps := divertingByPath(s.script.general)
	if len(steps)+len(s.script.literals) == 0 {
		return nil
	}
	for _, dir := range c.conv.directoriesOf(s) {
		if c.conv.dirsMatched += len(steps); c.conv.dirsMatched > maxDirectoryMatches || len(dirs) > maxIndexZones {
			c.conv.log.Report(s.d, "there are too many directories to check, so an index may be sent although nginx rewrites its path: let rewrites match the directory too")
			break
		}
		around, _ := s.descend(dir.path+"/", true)
		name := around.indexIn(dir.onDisk)
		takesOnlyIndex := func(st *step) bool { // what a step does to every index is known from the top directory
			takes := st.re.Matches(dir.path + "/" + name)
			return takes != st.re.Matches(dir.path+"/") && takes != st.re.Matches("/"+name)
		}
		if name != "" && (s.script.literals[dir.path+"/"+name] != nil || slices.ContainsFunc(steps, takesOnlyIndex)) {
			dirs = append(dirs, dir.path+"/")
		}
	}
	return dirs
}

// divertingByPath returns the steps, also within an if, that redirect or rewrite the paths that match their expression.
func divertingByPath(steps []*step) (list []*step) {
	for _, st := range steps {
		if st.re != nil && (st.body == nil || strings.EqualFold(st.d.Arg(0), "$uri") && st.redirectsOrRewrites()) {
			list = append(list, st)
		}
		if st.body != nil {
			list = append(list, divertingByPath(st.body.script.steps)...)
		}
	}
	return list
}

// indexIn returns the first of a scope's names of index that a directory on this machine has, or "".
func (s *scope) indexIn(dir string) string {
	names, _ := s.indexes()
	for _, name := range names {
		if isRegular(dir + "/" + name) {
			return name
		}
	}
	return ""
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
