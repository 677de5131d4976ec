package dentry

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Which paths are known depends on kernel and file system, but no answer may be wrong or stale.
func TestAnswers_agreeWithTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, release := range []string{"a", "b"} {
		if err := errors.Join(os.Mkdir(dir+"/"+release, 0o700), os.WriteFile(dir+"/"+release+"/"+release, nil, 0o600),
			os.Symlink(release, dir+"/next"), os.Rename(dir+"/next", dir+"/current")); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"a/", "b", "current", "current/a", "current/b", "a/a/a", "a/a\x00b", strings.Repeat("/", 600) + "a/a"} {
			for path, round := dir+"/"+name, 0; round < 2; round++ { // the second one finds it cached
				missing := IsMissing(path)
				regular, typeKnown := IsRegular(path)
				resolved, linksKnown := Resolve(path)
				info, err := os.Stat(path)
				want, _ := filepath.EvalSymlinks(path)
				if missing && err == nil || typeKnown && regular != (err == nil && info.Mode().IsRegular()) || linksKnown && resolved != want {
					t.Errorf("%q: missing %v, regular %v, resolved to %q", name, missing, regular, resolved)
				}
			}
		}
	}
}
