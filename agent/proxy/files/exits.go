package files

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// A file outside the root has a name through each link that leads out of the root towards it. Only a search finds these links.

const (
	maxSearched = 100_000     // entries of a root's directories, the highest ones first
	keepExits   = time.Second // at least; searches take at most a hundredth of the time
	forgetExits = time.Hour   // of a root that is not used, such as an old release
)

// exit is a link that leads out of a root.
type exit struct {
	name   string // below the root
	target string // without links
}

// exitSearch is the last search of a root.
type exitSearch struct {
	exits   func() []exit // waits until the search has ended
	began   time.Time
	expires time.Time // zero while the search runs
}

var exitSearches = struct {
	sync.Mutex
	byRoot map[string]*exitSearch
}{byRoot: map[string]*exitSearch{}}

// OtherNames returns the further names below root of a file that lies outside of it. name is one that leads out of the root with
// its first link, and file is the path without links. It waits for the disk.
func OtherNames(root, name, file string) (names []string) {
	root, err := resolve(root)
	if err != nil {
		return nil
	}
	exits, paths := exitsOf(strings.TrimSuffix(root, "/")), []string{file}
	for _, e := range exits {
		if strings.HasPrefix(name, e.name+"/") { // further links may follow in that directory
			paths = append(paths, e.target+name[len(e.name):])
		}
	}
	for _, e := range exits {
		for _, path := range paths {
			if rest, ok := strings.CutPrefix(path, e.target); ok && (rest == "" || rest[0] == '/') && e.name+rest != name {
				names = append(names, e.name+rest)
			}
		}
	}
	return slices.Compact(names)
}

func exitsOf(root string) []exit {
	all, now := &exitSearches, time.Now()
	all.Lock()
	s := all.byRoot[root]
	if s == nil || !s.expires.IsZero() && now.After(s.expires) {
		maps.DeleteFunc(all.byRoot, func(_ string, old *exitSearch) bool { return now.Sub(old.began) > forgetExits })
		s = &exitSearch{began: now}
		s.exits = sync.OnceValue(func() []exit {
			exits := searchExits(root)
			all.Lock()
			defer all.Unlock()
			s.expires = time.Now().Add(max(keepExits, 100*time.Since(now)))
			return exits
		})
		all.byRoot[root] = s
	}
	all.Unlock()
	return s.exits()
}

// searchExits reads a root that has no links in its own path.
func searchExits(root string) (exits []exit) {
	left := maxSearched
	for dirs := []string{""}; len(dirs) > 0 && left > 0; dirs = dirs[1:] {
		entries := readSome(root+dirs[0]+"/", left)
		left -= len(entries)
		for _, entry := range entries {
			switch name := dirs[0] + "/" + entry.Name(); {
			case entry.IsDir():
				dirs = append(dirs, name)
			case entry.Type() == fs.ModeSymlink:
				if target, err := resolve(root + name); err == nil && !strings.HasPrefix(target+"/", root+"/") {
					exits = append(exits, exit{name, strings.TrimSuffix(target, "/")})
				}
			}
		}
	}
	return exits
}

// readSome returns up to so many entries of a directory. One that the agent cannot read has none.
func readSome(path string, most int) []fs.DirEntry {
	dir, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }() // it was only read
	entries, _ := dir.ReadDir(most)
	return entries
}
