package needtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// needs is the message that scripts/test.sh looks for.
const needs = "needs %s; to get it: %s"

// Program returns the path of a program, or calls [Missing]. The packages are those of Debian
// that install it, separated by spaces.
func Program(tb testing.TB, name, packages string) string {
	tb.Helper()
	path, err := Find(name)
	if err != nil {
		Missing(tb, name, "sudo apt-get install "+packages)
	}
	return path
}

// Language calls [Missing] unless source files in a language of examples/ can be run.
func Language(tb testing.TB, language string) {
	tb.Helper()
	switch language {
	case "go":
	case "java": // a runtime without the compiler cannot run a source file
		Program(tb, "javac", "default-jdk-headless")
	case "node":
		Program(tb, "node", "nodejs")
	case "php":
		Program(tb, "php", "php-cli")
	case "python":
		Program(tb, "python3", "python3")
	default:
		tb.Fatalf("unknown language %q", language)
	}
}

// Missing skips the test for lack of something that the command provides. With CI=true it
// fails the test.
func Missing(tb testing.TB, what, command string) {
	tb.Helper()
	dependOnMachine()
	stop := tb.Skipf
	if os.Getenv("CI") == "true" {
		stop = tb.Fatalf
	}
	stop(needs, what, command)
}

// dependOnMachine keeps Go from reusing the result of a skipped test for another user, or after a
// program was installed. Go's cache sees neither, but it compares the variables that a test has read,
// and scripts/test.sh puts a checksum of both into this one.
func dependOnMachine() { _ = os.Getenv("TEST_MACHINE") }

// Find looks for a program in PATH, and then where Debian keeps those of servers.
func Find(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err == nil {
		return path, nil
	}
	dirs, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the pattern is valid
	for _, dir := range append(dirs, "/usr/sbin") {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path, nil
		}
	}
	if versions, _ := filepath.Glob("/usr/sbin/" + name + "[0-9].*"); len(versions) > 0 { // as php-fpm8.2
		return versions[len(versions)-1], nil
	}
	return "", err
}

// Namespaces stops the test unless it has all of root's privileges, such as that to create network
// namespaces. For an ordinary user it skips the test even with CI=true: .ci/run then runs it as root.
func Namespaces(tb testing.TB) {
	tb.Helper()
	namespaces(tb, os.Geteuid())
}

func namespaces(tb testing.TB, user int) {
	tb.Helper()
	if user != 0 {
		dependOnMachine()
		tb.Skipf(needs, "root", "sudo make test test-e2e")
		return
	}
	Program(tb, "ip", "iproute2")
	if exec.Command("unshare", "--net", "true").Run() != nil {
		Missing(tb, "network namespaces", "run the tests on Linux; in a container, with --privileged")
	}
}
