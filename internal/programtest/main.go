package programtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Main builds rondel, sets program to its path, runs the tests of a package from its
// TestMain, and ends the process.
func Main(m interface{ Run() int }, program *string) { os.Exit(run(m, program)) }

func run(m interface{ Run() int }, program *string) int {
	dir, err := os.MkdirTemp("", "rondel-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	*program = filepath.Join(dir, "rondel")
	// Unlike go build, go run keeps the binary in Go's cache, so only the first package's tests link it.
	if out, err := exec.Command("go", "run", "-buildvcs=false", "-exec=cp", "github.com/rondel-project/rondel", *program).CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build rondel: %v\n%s", err, out)
		return 1
	}
	os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config")) // where agents keep the secret of their user
	return m.Run()
}
