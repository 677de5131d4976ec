package programtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// module is a small stand-in for this repository. Each package below tests/ uses one function.
var module = map[string]string{
	"go.mod":            "module github.com/rondel-project/rondel\n\ngo 1.26\n",
	"main.go":           "package main\nimport _ \"github.com/rondel-project/rondel/lib\"\nfunc main() {}\n",
	"lib/lib.go":        "package lib\nimport \"embed\"\n//go:embed page\nvar Page embed.FS\n",
	"lib/lib_test.go":   "package lib\n",
	"lib/page/css/a":    "",
	"other/other.go":    "package other\n",
	"scripts/sub/a.py":  "",
	"scripts/bin/built": "",
	"tests/main/a_test.go": testHeader + `import "os"
		func TestMain(m *testing.M) { programtest.Main(m, new(string)) }
		func Test(t *testing.T) {
			if os.Remove("../../other/edit") == nil { os.WriteFile("../../lib/page/css/a", []byte("edited"), 0o600) }
		}`,
	"tests/build/a_test.go": testHeader + `func Test(t *testing.T) { programtest.Build(t, "../..") }`,
	"tests/uses/a_test.go":  testHeader + `func Test(t *testing.T) { programtest.Uses(t, "../../scripts", "../../go.mod") }`,
}

const testHeader = `package a
	import "testing"
	import "github.com/rondel-project/rondel/internal/programtest"
	`

func TestCachedResults_lastUntilAnInputChanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	add := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name)
		before, _ := os.ReadFile(path) // it may be new
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, append(before, text...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range module {
		add(name, text)
	}
	for _, name := range []string{"main.go", "inputs.go"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		add("internal/programtest/"+name, string(text))
	}

	for _, c := range []struct{ change, file, text, want string }{
		{"the first run", "", "", "build main uses"},
		{"nothing", "", "", ""},
		{"another package", "other/other.go", "\n", ""},
		{"a test of an imported package", "lib/lib_test.go", "\n", ""},
		{"an imported package", "lib/lib.go", "\n", "build main"},
		{"a new source", "lib/new.go", "package lib\n", "build main"},
		{"an embedded file", "lib/page/css/a", "a", "build main"},
		{"a new embedded file", "lib/page/css/b", "", "build main"},
		{"go.mod", "go.mod", "\n", "build main uses"},
		{"a script", "scripts/sub/a.py", "\n", "uses"},
		{"a new script", "scripts/sub/b.py", "", "uses"},
		{"a build result", "scripts/bin/built", "a", ""},
	} {
		if c.file != "" {
			add(c.file, c.text)
		}
		if got := packagesRun(t, dir, "./tests/..."); got != c.want {
			t.Errorf("after %s, the tests of %q ran, want %q", c.change, got, c.want)
		}
	}

	add("main.go", "\n")
	add("other/edit", "")
	for _, when := range []string{"with", "after"} {
		if packagesRun(t, dir, "./tests/main") != "main" {
			t.Errorf("the run %s an edit during the tests came from the cache", when)
		}
	}
}

// packagesRun runs go test, and returns the names of the packages whose results were not cached.
func packagesRun(t *testing.T, dir, pattern string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", pattern)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var names []string
	for line := range strings.Lines(string(out)) {
		if words := strings.Fields(line); len(words) > 2 && words[0] == "ok" && words[2] != "(cached)" {
			names = append(names, filepath.Base(words[1]))
		}
	}
	return strings.Join(names, " ")
}
