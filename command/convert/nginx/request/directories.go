package request

import (
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config/rootlinks"
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Directory is one that a server has on this machine.
type Directory struct {
	Path   string // in URLs, without a final slash
	inRoot string // below its root or alias
	OnDisk string
}

type tree struct {
	names      []string
	isComplete bool
}

// The limits of the search on this machine.
const (
	MaxFiles            = 200_000   // files and directories, in all roots together; one root gets a quarter
	MaxIndexZones       = 200       // directories of a server that get a zone
	MaxDirectoryMatches = 2_000_000 // of the servers' steps with all directories
)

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

func IsDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

var DirectoryPath = pattern.Must("/$")

var withoutExtension = pattern.Must("/[^./]*$")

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

// LacksSlash reports whether all these requests name a directory without its final slash.
func (r Request) LacksSlash(uri string) bool {
	if r.Exact {
		return uri == tmpl.Path && !strings.HasSuffix(r.Zone, "/")
	}
	return uri == tmpl.Path && !r.Patterns.Overlap(r.ZonePaths(), r.Pattern, DirectoryPath)
}

// TopDirectory returns the path that a template has for the zone's own directory, without the final slash.
func (r Request) TopDirectory(uri string) string {
	return strings.TrimSuffix(strings.ReplaceAll(uri, tmpl.Path, strings.TrimSuffix(r.Lead(tmpl.Path), "/")), "/")
}

// FindsAliasDirectory reports whether requests name the directory of an alias, and the candidates of try_files look for it.
func FindsAliasDirectory(r Request, names []string) bool {
	return namesAliasDirectory(r) && (names == nil || slices.Contains(names, "$uri/"))
}

// namesAliasDirectory reports whether requests name an alias itself in a server with scripts, and that is likely to be a directory.
func namesAliasDirectory(r Request) bool {
	l := r.Scope.Alias()
	if l == nil || l.Regex != nil || !r.Exact || r.URI != tmpl.Path || !slices.Contains(l.MountZones(), pattern.Head{Text: r.Zone}) {
		return false
	}
	alias := r.Root()
	return IsDirectory(alias) || !site.IsRegular(alias) && path.Ext(alias) == ""
}

// JoinsIndexWithoutSlash reports whether a request's one path ends in a slash, and its file in an alias does not. nginx adds none before the index.
// Needed by: location /a/ { alias /b; }
func JoinsIndexWithoutSlash(r Request, uri string) bool {
	own := r.Settled(r.URI)
	if r.Scope.Alias() == nil || uri != strings.TrimRight(r.URI, "/") || !tmpl.IsFixed(own) || !strings.HasSuffix(own, "/") {
		return false
	}
	_, file := r.File()
	return tmpl.IsFixed(r.Settled(file)) && !strings.HasSuffix(r.Settled(file), "/")
}

// HasZonesForIndexes reports whether the directories whose index gets a location's expression all lie in other zones than the request's.
func (r Request) HasZonesForIndexes(l *site.Scope) bool {
	if l.Regex == nil || r.URI != tmpl.Path+"/"+r.IndexName || strings.Contains(r.IndexName, "/") {
		return false
	}
	if paths := l.WholePaths(); paths != nil {
		lacksZone := func(file string) bool {
			dir, name := path.Split(file)
			return name == r.IndexName && dir != r.Zone && !r.Found.HasZone(dir)
		}
		return !slices.ContainsFunc(paths, lacksZone)
	}
	around, _ := r.Server.Descend(l.Regex.Lead, false)
	return around.IsZone() && len(around.Path) > len(r.Zone)
}

// LeavesToLongerZone reports whether a directory of the request's zone is below the prefix of another one, which gets its requests.
func (r Request) LeavesToLongerZone(dir string) bool {
	for end := len(r.Zone); end < len(dir); end++ {
		if dir[end] == '/' && r.Found.hasZoneBelow(dir[:end+1]) {
			return true
		}
	}
	return false
}

// CheckDirectoryAtNewPath reports that a directory gets another redirect to its final slash if a request's path has changed.
// That is only advice if the new path can name no directory on this machine.
// Needed by: rewrite ^/a/(.*) /b/$1 last;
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
