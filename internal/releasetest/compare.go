package releasetest

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const recorded = "testdata/release.txt"

// Compare fails the test for each fact of the last release that is not among the facts.
// With RECORD_RELEASE=true it then records them, unless one was lost.
func Compare(tb testing.TB, facts []string) {
	tb.Helper()
	text, err := os.ReadFile(recorded)
	if err != nil {
		tb.Fatal(err)
	}
	var lost []string
	for line := range strings.Lines(string(text)) {
		if fact := strings.TrimRight(line, "\r\n"); !slices.Contains(facts, fact) {
			lost = append(lost, fact)
		}
	}
	if len(lost) > 0 {
		tb.Errorf("removed or changed since the last release:\n%s", strings.Join(lost, "\n"))
		return
	}
	if os.Getenv("RECORD_RELEASE") == "true" {
		lines := slices.Compact(slices.Sorted(slices.Values(facts)))
		if err := os.WriteFile(recorded, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			tb.Fatal(err)
		}
	}
}
