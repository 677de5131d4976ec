package releasetest

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

var building sync.Mutex

// Binary returns the binary of a release. It is built from the repository's history, and kept
// in the user's cache.
func Binary(tb testing.TB, commit string) string {
	tb.Helper()
	building.Lock()
	defer building.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil {
		tb.Fatal(err)
	}
	binary := filepath.Join(cache, "rondel", "releases", commit)
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		tb.Fatalf("find the repository: %v", err)
	}
	repository := filepath.Dir(strings.TrimSpace(string(module)))
	archive := filepath.Join(tb.TempDir(), "source.zip")
	if exec.Command(needtest.Program(tb, "git", "git"), "-C", repository, "archive", "-o", archive, commit).Run() != nil {
		needtest.Missing(tb, "commit "+commit, "git fetch --unshallow")
	}
	if err := build(archive, tb.TempDir(), binary); err != nil {
		tb.Fatalf("build %s: %v", commit, err)
	}
	return binary
}

// build unpacks the archive into the directory source, and compiles it.
func build(archive, source, binary string) error {
	files, err := zip.OpenReader(archive)
	if err != nil {
		return err
	}
	if err := errors.Join(os.CopyFS(source, files), files.Close()); err != nil {
		return err
	}
	unfinished := binary + "." + strconv.Itoa(os.Getpid()) // the tests of another package may build it too
	compile := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", unfinished, ".")
	compile.Dir = source
	if out, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return os.Rename(unfinished, binary)
}
