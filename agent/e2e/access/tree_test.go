package access

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// tree is the files and symbolic links of a site.
type tree struct {
	files map[string]bool
	links map[string]string // no target has a link in its path
}

func newTree() tree { return tree{files: map[string]bool{}, links: map[string]string{}} }

// follow replaces the links in a name by their targets.
func (t tree) follow(name string) (file string) {
	for segment := range strings.SplitSeq(strings.TrimPrefix(name, "/"), "/") {
		file += "/" + segment
		if target, ok := t.links[file]; ok {
			file = target
		}
	}
	return file
}

// resolve returns the file that a name leads to, or "".
func (t tree) resolve(name string) string {
	if file := t.follow(name); t.files[file] {
		return file
	}
	return ""
}

// linksOut returns the other names below root of a file that lies outside of it.
func (t tree) linksOut(root, name string) (names []string) {
	file := t.follow(root + name)
	if isBelow(file, root) {
		return nil
	}
	for link, target := range t.links {
		if other := link + strings.TrimPrefix(file, target); isBelow(file, target) && isBelow(link, root) && other != root+name {
			names = append(names, strings.TrimPrefix(other, root))
		}
	}
	slices.Sort(names)
	return names
}

// isDirectory reports whether a name leads to a directory.
func (t tree) isDirectory(name string) bool {
	dir := t.follow(name)
	for file := range t.files {
		if file != dir && isBelow(file, dir) {
			return true
		}
	}
	return false
}

// names returns the names below root that lead to a file, also through a link.
func (t tree) names(root string) (names []string) {
	all := slices.Collect(maps.Keys(t.files))
	for link, target := range t.links {
		for file := range t.files {
			if isBelow(file, target) {
				all = append(all, link+strings.TrimPrefix(file, target))
			}
		}
	}
	for _, name := range all {
		if isBelow(name, root) {
			names = append(names, strings.TrimPrefix(name, root))
		}
	}
	slices.Sort(names)
	return names
}

// write creates the tree in a new directory. Each file names itself, and a script adds its query.
func (t tree) write(test *testing.T, dir string) {
	modified := time.Now() // a compressed copy is only used if it is not older than its original
	for name := range t.files {
		text := "file " + name + "\n"
		if path.Ext(name) == ".php" {
			text += `<?php echo "query ", $_SERVER["QUERY_STRING"], "\n";`
		}
		must(test, os.MkdirAll(filepath.Dir(dir+name), 0o700))
		must(test, os.WriteFile(dir+name, []byte(text), 0o600))
		must(test, os.Chtimes(dir+name, modified, modified))
	}
	for link, target := range t.links {
		relative, err := filepath.Rel(path.Dir(link), target)
		must(test, err)
		must(test, os.MkdirAll(filepath.Dir(dir+link), 0o700))
		must(test, os.Symlink(relative, dir+link))
	}
}

// isBelow reports whether a path is dir or lies in it.
func isBelow(name, dir string) bool {
	return strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}
