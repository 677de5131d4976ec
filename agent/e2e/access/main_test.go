// Package access tests the proxy's access rules from outside, on generated sites.
//
// Every file and script says which one it is. A model of the manual, which shares no code with
// the proxy, decides whether the client may have what it got. The model has three parts: the
// routes for a path (routing_test.go), the names of what was served (names_test.go), and the
// rules for a name (rules_test.go). exemptions_test.go lists where a rule does not apply.
package access

import (
	"cmp"
	"flag"
	"testing"

	"github.com/rondel-project/rondel/internal/programtest"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first generated site")
	seeds     = flag.Uint64("seeds", 0, "how many sites each test generates; 0: as many as take a few seconds")
	examples  = flag.Bool("examples", false, "show a request of each kind that the last release served and this build stops")
	binary    = flag.String("binary", "", "the absolute path of a binary to test instead of this build")
)

// built is the path of this build's binary.
var built string

func TestMain(m *testing.M) { programtest.Main(m, &built) }

// program returns the path of the binary under test.
func program() string { return cmp.Or(*binary, built) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
