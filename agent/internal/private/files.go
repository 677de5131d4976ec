package private

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/rondel-project/rondel/agent/internal/dentry"
)

// maxCleared is how many files Lookup remembers.
const maxCleared = 4096

// Files is a set of private files and directories. Nil is the empty set. Its methods may be called
// from any goroutine, and wait for the disk unless they say otherwise.
type Files struct {
	dataDir string
	paths   []string // with dataDir

	mu      sync.RWMutex // guards cleared
	cleared map[dentry.Version]bool
}

// New returns the set of a data directory and of other files and directories. It ignores "".
func New(dataDir string, others ...string) *Files {
	f := &Files{cleared: map[dentry.Version]bool{}}
	paths := append([]string{dataDir}, others...)
	entries, _ := os.ReadDir(dataDir) // it may not exist yet
	for _, e := range entries {
		if e.Type()&fs.ModeSymlink != 0 { // a part that was moved to another disk
			paths = append(paths, filepath.Join(dataDir, e.Name()))
		}
	}
	seen := map[string]bool{}
	for i, path := range paths {
		if abs, err := filepath.Abs(path); path != "" && err == nil && !seen[abs] {
			seen[abs] = true
			if f.paths = append(f.paths, abs); i == 0 {
				f.dataDir = abs
			}
		}
	}
	return f
}

// Has reports whether a file is private. Its path has no links.
func (f *Files) Has(path string, file fs.FileInfo) bool {
	return f != nil && f.Survey().has(path, file)
}

// isLinkedInDataDir reports whether a file has another name in the data directory.
func (f *Files) isLinkedInDataDir(file fs.FileInfo) (found bool) {
	if s, ok := file.Sys().(*syscall.Stat_t); f.dataDir == "" || file.IsDir() || ok && s.Nlink < 2 {
		return false
	}
	// The final slash follows a link. What cannot be read is not the agent's.
	_ = filepath.WalkDir(f.dataDir+"/", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if e.IsDir() && slices.Contains(f.paths, path) { // a store with a file for each session
			return fs.SkipDir
		}
		if info, err := e.Info(); err == nil && os.SameFile(info, file) {
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// Covers reports whether a path leads to something private, or would if it existed.
func (f *Files) Covers(path string) bool { return f != nil && f.Survey().Covers(path) }

// Lookup is Covers for a file that another process opens, again and again. It remembers files that
// are not private until they change. Without mayWait it gives up where it would have to wait.
func (f *Files) Lookup(path string, mayWait bool) (isPrivate, known bool) {
	if f == nil {
		return false, true
	}
	version, cached := dentry.VersionOf(path)
	f.mu.RLock()
	cleared := cached && (version == dentry.Version{} || f.cleared[version])
	f.mu.RUnlock()
	if cleared || !mayWait {
		return false, cleared
	}
	if f.Covers(path) {
		return true, true
	}
	if after, _ := dentry.VersionOf(path); cached && after == version {
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.cleared) == maxCleared {
			clear(f.cleared)
		}
		f.cleared[version] = true
	}
	return false, true
}
