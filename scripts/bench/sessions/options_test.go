package sessions_test

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/scripts/bench/harness"
)

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// options are the variables of the make targets, which pass them in the environment.
type options struct {
	rounds, seconds int
	only            *regexp.Regexp
	against         string // the test binary of another commit; may be empty
	profile         string // an existing directory; may be empty
}

// readOptions fails the benchmark if a variable is missing or wrong.
func readOptions(b *testing.B) (o options) {
	b.Helper()
	o.rounds, _ = strconv.Atoi(os.Getenv("ROUNDS")) // 0 after an error
	o.seconds, _ = strconv.Atoi(os.Getenv("SECS"))
	if o.rounds < 1 || o.seconds < 1 {
		b.Fatal("ROUNDS and SECS must be at least 1; this benchmark's make target sets them")
	}
	var err error
	o.only, err = harness.Filter("ONLY", os.Getenv("ONLY"))
	must(b, err)
	if o.against = os.Getenv("AGAINST"); o.against != "" {
		out, err := exec.Command(o.against, "-test.list="+agentBenchmark).Output()
		if !bytes.Contains(out, []byte(agentBenchmark)) {
			b.Fatalf("AGAINST: %s is no test binary of this package (%v); `go test -c ./scripts/bench/sessions` creates one", o.against, cmp.Or(err, errors.New("it has no agent")))
		}
	}
	if o.profile = os.Getenv("PROFILE"); o.profile != "" {
		must(b, os.MkdirAll(o.profile, 0o755))
	}
	return o
}
