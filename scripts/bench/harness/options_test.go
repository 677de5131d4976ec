package harness

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

// prints returns a binary that prints a line.
func prints(t *testing.T, line string) string {
	path := filepath.Join(t.TempDir(), "binary")
	// A file cannot be executed while a new process has it open for writing.
	if err := agents.WithoutForks(func() error { return os.WriteFile(path, []byte("#!/bin/sh\necho "+line), 0o700) }); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestParse(t *testing.T) {
	t.Parallel()
	rondel, other := prints(t, "rondel v0.1.0"), prints(t, "PASS")
	parseWith := func(args ...string) (Options, error) {
		return parse(flag.NewFlagSet("bench", flag.ContinueOnError), append([]string{"-bin=" + rondel}, args...))
	}
	o, err := parseWith("-against="+rondel, "-rounds=2", "-secs=3", "-only=^a")
	if err != nil || o.Against != rondel || o.Rounds != 2 || o.Length != 3*time.Second || o.Only.MatchString("b") || !o.Peers.MatchString("b") {
		t.Errorf("%+v, %v", o, err)
	}
	for arg, want := range map[string]string{
		"-rounds=0":                      "ROUNDS and SECS must be at least 1",
		"-secs=0":                        "ROUNDS and SECS must be at least 1",
		"-only=(":                        "ONLY must be a regular expression",
		"-peers=(":                       "PEERS must be a regular expression",
		"-against=" + other:              "AGAINST: " + other + " is no binary of Rondel",
		"-against=" + other + "-missing": "no such file",
		"-bin=" + other:                  "`make build` creates one",
		"-profile=" + other:              "PROFILE: ",
		"word":                           `unexpected argument "word"`,
	} {
		if _, err := parseWith(arg); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error lacks %q: %v", arg, want, err)
		}
	}
}

func TestNeedMatch_listsTheNames(t *testing.T) {
	t.Parallel()
	names := []string{"read", "write"}
	if err := NeedMatch("ONLY", regexp.MustCompile("^w"), names); err != nil {
		t.Error(err)
	}
	const want = "ONLY='scan' selects nothing; let it match one of these:\n  read\n  write"
	if err := NeedMatch("ONLY", regexp.MustCompile("scan"), names); fmt.Sprint(err) != want {
		t.Error(err)
	}
}

func TestNeed_namesTheMissingBinary(t *testing.T) {
	t.Parallel()
	const want = "no-such-proxy is not installed; on Debian: sudo apt-get install no-such-proxy"
	if err := Need("sh", "no-such-proxy"); fmt.Sprint(err) != want {
		t.Error(err)
	}
}
