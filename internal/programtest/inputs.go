package programtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Uses declares files, or folders with all that is in them, which a child process of the test
// reads, such as a script. Hidden folders and those of build results do not count.
func Uses(tb testing.TB, paths ...string) {
	tb.Helper()
	for _, root := range paths {
		// The walk opens each folder, and Go's cache then compares the sizes and times of all its entries.
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || path == root || !entry.IsDir() {
				return err
			}
			if name := entry.Name(); name[0] == '.' || slices.Contains([]string{"bin", "dist", "node_modules", "target", "venv"}, name) {
				return filepath.SkipDir
			}
			return nil
		})
		if err != nil {
			tb.Fatal(err)
		}
	}
}

// sourcesOf returns the files of this module that decide what a package's binary contains. It also
// returns their folders, whose times change when a file is added.
func sourcesOf(pkg string) ([]string, error) {
	var stderr bytes.Buffer
	list := exec.Command("go", "list", "-buildvcs=false", "-deps", "-json=Dir,Module,GoFiles,CgoFiles,SFiles,HFiles,IgnoredGoFiles,EmbedFiles", pkg)
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the sources of %s: %w\n%s", pkg, err, &stderr)
	}
	var paths []string
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p struct {
			Dir    string
			Module struct {
				Main bool
				Dir  string
			}
			GoFiles, CgoFiles, SFiles, HFiles, IgnoredGoFiles, EmbedFiles []string
		}
		if err := packages.Decode(&p); err != nil {
			return nil, err
		}
		if !p.Module.Main { // go.mod has the versions of the others
			continue
		}
		paths = append(paths, p.Dir, filepath.Join(p.Module.Dir, "go.mod"), filepath.Join(p.Module.Dir, "go.sum"))
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.SFiles, p.HFiles, p.IgnoredGoFiles, p.EmbedFiles) {
			for ; name != "."; name = filepath.Dir(name) { // an embedded file can be in a subfolder
				paths = append(paths, filepath.Join(p.Dir, name))
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// appendToTestLog adds the sources of a binary to the list of inputs that package testing has
// written for the go command. Calling os.Stat would not do it: testing notes calls only during
// m.Run, and TestMain runs before and after that.
func appendToTestLog(sources []string, built time.Time) error {
	name := flag.Lookup("test.testlogfile").Value.String()
	log, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) { // this result is not cached
		return nil
	}
	if err != nil {
		return err
	}
	for _, path := range sources {
		// The go command looks at the files only now. It would take the result for that of a source
		// which was edited during the tests. Without the list it caches nothing.
		if info, err := os.Stat(path); err == nil && info.ModTime().After(built) {
			return os.Remove(name)
		}
		log = fmt.Appendf(log, "stat %s\n", path)
	}
	return os.WriteFile(name, log, 0o600)
}
