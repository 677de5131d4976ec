package needtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// recorder notes how a test would have stopped.
type recorder struct {
	testing.TB
	stopped string
}

func (r *recorder) Skipf(format string, args ...any) {
	r.stopped = "skip: " + fmt.Sprintf(format, args...)
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.stopped = "fail: " + fmt.Sprintf(format, args...)
}

func TestProgram(t *testing.T) {
	const message = "needs no-such-program; to get it: sudo apt-get install a b"
	for _, c := range []struct{ ci, program, want string }{
		{"", "no-such-program", "skip: " + message},
		{"false", "no-such-program", "skip: " + message},
		{"true", "no-such-program", "fail: " + message},
		{"true", "sh", ""},
	} {
		t.Setenv("CI", c.ci)
		r := &recorder{TB: t}
		path := Program(r, c.program, "a b")
		if r.stopped != c.want || filepath.IsAbs(path) != (c.want == "") {
			t.Errorf("CI=%s, %s: path %q and %q, want %q", c.ci, c.program, path, r.stopped, c.want)
		}
	}
}

func TestNamespaces_inCI(t *testing.T) {
	t.Setenv("CI", "true")
	t.Setenv("PATH", "") // without unshare, root cannot create a namespace either
	for user, want := range map[int]string{1000: "skip: needs root;", 0: "fail: needs network namespaces;"} {
		r := &recorder{TB: t}
		if namespaces(r, user); !strings.HasPrefix(r.stopped, want) {
			t.Errorf("user %d: %q, want %q", user, r.stopped, want)
		}
	}
}
