package entries

import (
	"testing"

	"github.com/rondel-project/rondel/agent/config"
)

func TestFirstWritten(t *testing.T) {
	t.Parallel()
	names := []string{"deny", "files.hide"}
	for options, want := range map[string]string{
		`{"deny": []}`:                      "deny",
		`{"files": {"hide": ["a"]}}`:        "files.hide",
		`{"files": {"root": "/a"}}`:         "",
		`{"hide": ["a"], "files": "/hide"}`: "",
	} {
		if got := firstWritten(config.Entry{Kind: config.KindRoute, Options: []byte(options)}, names); got != want {
			t.Errorf("%s: %q, want %q", options, got, want)
		}
	}
}
