// Package upgrade tests this build against the releases: it opens data that they wrote, runs in one
// cluster with the previous release, and follows each way from the older ones.
//
// The tests that need the binary of an older release than the previous one have the build tag releases.
//
// The archives in testdata were written by the releases' own binaries. To add one, add a row to
// fixtures and run the tests with -record. Their sessions and tokens last ten years, the longest
// time that a release accepts.
package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
	"github.com/rondel-project/rondel/internal/needtest"
	"github.com/rondel-project/rondel/internal/programtest"
)

// The releases, numbered by their newest protocol.
const (
	release1 = "9cec3f5"
	release2 = "d9758204"
	release3 = "6ce6cf90"
	release4 = "7944fcee"
	release5 = "3c72b741"

	previous = release5 // the only one that can run beside this build
)

var releases = []string{release1, release2, release3, release4, release5}

// program is the path of this build's binary.
var program string

var databases sqltest.Shared

func TestMain(m *testing.M) { programtest.Main(sqltest.Tests{M: m, Shared: &databases}, &program) }

var building sync.Mutex

// release returns the binary of a release. It is built from the repository's history, and kept
// in the user's cache.
func release(t *testing.T, commit string) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	cache, err := os.UserCacheDir()
	must(t, err)
	binary := filepath.Join(cache, "rondel", "releases", commit)
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	source := t.TempDir()
	archive := filepath.Join(source, "source.zip")
	if exec.Command(needtest.Program(t, "git", "git"), "-C", "../../..", "archive", "-o", archive, commit).Run() != nil {
		needtest.Missing(t, "commit "+commit, "git fetch --unshallow")
	}
	unpack(t, archive, source)
	unfinished := binary + "." + strconv.Itoa(os.Getpid())
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", unfinished, ".")
	build.Dir = source
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	must(t, os.Rename(unfinished, binary))
	return binary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
