package private

import (
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

// Survey answers many questions about Files, and looks at each path only for the first. It misses later
// changes on the disk, so it must not be kept. It is for one goroutine.
type Survey struct {
	files       *Files
	listed      func() map[inode]bool
	places      func() places
	resolved    map[string]string // by path; "" if it does not exist
	privateDirs map[string]bool   // whether each directory is listed
}

// inode identifies a file under all its names.
type inode struct{ device, number uint64 }

func inodeOf(info fs.FileInfo) inode {
	s := info.Sys().(*syscall.Stat_t)
	return inode{uint64(s.Dev), s.Ino} // the type of Dev depends on the system
}

// places says where the private paths lead, also those that do not exist.
type places struct {
	at    map[string]bool
	below map[string]string // the first private path at or below each directory
}

// Survey returns a new Survey.
func (f *Files) Survey() *Survey {
	s := &Survey{files: f, resolved: map[string]string{}, privateDirs: map[string]bool{}}
	s.listed, s.places = sync.OnceValue(f.inodes), sync.OnceValue(s.locate)
	return s
}

func (f *Files) inodes() map[inode]bool {
	all := map[inode]bool{}
	for _, p := range f.paths {
		if info, err := os.Stat(p); err == nil {
			all[inodeOf(info)] = true
		}
	}
	return all
}

func (s *Survey) locate() places {
	all := places{at: map[string]bool{}, below: map[string]string{}}
	for _, p := range s.files.paths {
		resolved := filepath.Join(s.resolve(p))
		all.at[resolved] = true
		for dir := range upwards(resolved) {
			if all.below[dir] == "" {
				all.below[dir] = p
			}
		}
	}
	return all
}

// upwards yields a path and each directory above it.
func upwards(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for yield(path) && path != filepath.Dir(path) {
			path = filepath.Dir(path)
		}
	}
}

func (s *Survey) has(path string, file fs.FileInfo) bool {
	for dir := range upwards(filepath.Dir(path)) {
		if _, known := s.privateDirs[dir]; !known {
			info, err := os.Stat(dir)
			s.privateDirs[dir] = err == nil && s.listed()[inodeOf(info)]
		}
		if s.privateDirs[dir] {
			return true
		}
	}
	return s.listed()[inodeOf(file)] || s.files.isLinkedInDataDir(file)
}

// Covers reports whether a path leads to something private, or would if it existed.
func (s *Survey) Covers(path string) bool {
	existing, rest := s.resolve(path)
	if info, err := os.Stat(existing); err == nil && s.has(existing, info) {
		return true
	}
	if rest == "" {
		return false
	}
	for dir := range upwards(filepath.Join(existing, rest)) {
		if s.places().at[dir] {
			return true
		}
	}
	return false
}

// Below returns a private path within a directory, or "".
func (s *Survey) Below(dir string) string { return s.places().below[filepath.Join(s.resolve(dir))] }

// resolve splits a path into the part that exists, without its links, and the rest.
func (s *Survey) resolve(path string) (existing, rest string) {
	for {
		if _, known := s.resolved[path]; !known {
			s.resolved[path], _ = filepath.EvalSymlinks(path) // "" after an error
		}
		if resolved := s.resolved[path]; resolved != "" {
			return resolved, rest
		}
		slash := strings.LastIndexByte(path, '/') // filepath.Dir would resolve ".." before links
		if slash <= 0 {
			return "/", path + rest
		}
		path, rest = path[:slash], path[slash:]+rest
	}
}
