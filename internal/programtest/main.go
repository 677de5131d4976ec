package programtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Main builds rondel, sets program to its path, runs the tests of a package from its
// TestMain, and ends the process.
func Main(m interface{ Run() int }, program *string) {
	code, err := run(m, program)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(m interface{ Run() int }, program *string) (code int, err error) {
	dir, err := os.MkdirTemp("", "rondel-test-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	*program = filepath.Join(dir, "rondel")
	began := time.Now()
	sources, err := build("github.com/rondel-project/rondel", *program)
	if err != nil {
		return 0, err
	}
	os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config")) // where agents keep the secret of their user
	code = m.Run()
	return code, appendToTestLog(sources, began)
}

// Build builds a main package of this module, and returns the path of the binary.
func Build(tb testing.TB, pkg string) string {
	tb.Helper()
	program := filepath.Join(tb.TempDir(), "program")
	sources, err := build(pkg, program)
	if err != nil {
		tb.Fatal(err)
	}
	for _, path := range sources {
		_, _ = os.Stat(path) // Go's cache notes the call, whatever its result
	}
	return program
}

// build writes the binary of a package to program, and returns the paths of its sources.
func build(pkg, program string) ([]string, error) {
	// Unlike go build, go run keeps the binary in Go's cache, so only the first package's tests link it.
	if out, err := exec.Command("go", "run", "-buildvcs=false", "-exec=cp", pkg, program).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return sourcesOf(pkg)
}
