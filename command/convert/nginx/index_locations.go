package nginx

import (
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A location may take the index of only some directories, but not those directories themselves. A route treats all its directories alike.

// checkIndexLocations reports such locations among the answers for one name of index.
func checkIndexLocations(r request, d *directive, name string, answers []answer) (notes []draft.Note) {
	for _, index := range answers {
		for _, l := range index.otherLocations {
			top := answers[0]
			if isFollowed := l == top.from.location() && (top.Scripts == nil) == (index.Scripts == nil); isFollowed { // by followIndex
				continue
			}
			notes = append(notes, indexLocationNote(r, d, l, name, index.uri))
		}
	}
	return notes
}

// indexLocationNote says that an index does not get its location. That is only advice if each directory with such an index can get a zone.
func indexLocationNote(r request, d *directive, l *scope, name, uri string) draft.Note {
	dir, isSearched := "", false
	if uri == vPath+"/"+name {
		paths := patternOf(r.patterns, l)
		dir, isSearched = separateDirectories(r, func(dir, index string) bool { return index == name && paths.Matches(dir+name) })
	}
	if dir != "" {
		return note(d, fmt.Sprintf("nginx gives the index of %s the location of line %d, and Rondel does not: give each such directory an exact route like that location", dir, l.d.Line))
	}
	if isSearched {
		return remark(d, fmt.Sprintf("nginx may give a directory's index the location of line %d, which needs a route for that directory: convert again if you add one", l.d.Line))
	}
	return note(d, fmt.Sprintf("nginx may give a directory's index the location of line %d, and Rondel does not: if the site has such a directory, give it an exact route like that location", l.d.Line))
}

// separateDirectories gives a zone of its own to each directory of these requests whose index has a name that passes a test. There,
// the converter knows the index's whole path. If that is not possible, it adds none and returns one such directory.
// It reports whether it could search the whole root on this machine.
func separateDirectories(r request, passes func(dir, name string) bool) (left string, isSearched bool) {
	const few = 8
	var dirs []string
	left, isSearched = r.findDirectory(func(dir directory) bool {
		own := dir.path + "/"
		if !strings.HasPrefix(own, r.zone) || r.exact && own != r.zone || !r.pattern.Matches(own) || r.leavesToLongerZone(own) {
			return false
		}
		if name := r.scope.indexIn(dir.onDisk); name == "" || !passes(own, name) {
			return false
		}
		dirs = append(dirs, own)
		return r.exact || !isPlain(own) || len(dirs) > few || r.found.indexZones+len(dirs) > maxIndexZones
	})

	if left != "" {
		return left, isSearched
	}
	for _, dir := range dirs {
		if r.found.addExactZone(dir) {
			r.found.indexZones++
		}
	}
	return "", isSearched
}

// leavesToLongerZone reports whether a directory of the request's zone is below the prefix of another one, which gets its requests.
func (r request) leavesToLongerZone(dir string) bool {
	for end := len(r.zone); end < len(dir); end++ {
		if dir[end] == '/' && r.found.hasZoneBelow(dir[:end+1]) {
			return true
		}
	}
	return false
}

// indexNote returns a message about the index of a path. It is only advice if each directory of these requests that has an index can get a zone,
// or if a new path names no such directory.
func indexNote(r request, d *directive, uri, text string) draft.Note {
	n := note(d, text)
	if uri == vPath {
		dir, isSearched := separateDirectories(r, func(string, string) bool { return true })
		n.Minor = dir == "" && isSearched
	} else if r.uri = uri; !r.mayHaveTwoSlashes() { // no name on the disk has those
		paths := r.textsOf(uri + "/")
		dir, isSearched := r.findDirectory(func(dir directory) bool { return paths.Matches(dir.path+"/") && r.scope.indexIn(dir.onDisk) != "" })
		n.Minor = dir == "" && isSearched
	}
	return n
}
