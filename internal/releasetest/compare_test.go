package releasetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Errorf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestCompare(t *testing.T) {
	const release = "a = 1\nb\n"
	for name, c := range map[string]struct{ facts, record, lost, file string }{
		"same":                    {"b,a = 1", "", "", release},
		"addition":                {"c,b,a = 1", "", "", release},
		"removal":                 {"a = 1", "", "b", release},
		"change":                  {"a = 10,b", "", "a = 1", release},
		"addition is recorded":    {"c,b,a = 1,c", "true", "", release + "c\n"},
		"removal is not recorded": {"a = 1", "true", "b", release},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("RECORD_RELEASE", c.record)
			if err := errors.Join(os.Mkdir("testdata", 0o700), os.WriteFile(recorded, []byte(release), 0o600)); err != nil {
				t.Fatal(err)
			}
			r := &recorder{TB: t}
			Compare(r, strings.Split(c.facts, ","))
			if _, lost, _ := strings.Cut(r.failure, "\n"); lost != c.lost {
				t.Errorf("lost %q, want %q", lost, c.lost)
			}
			if text, err := os.ReadFile(recorded); err != nil || string(text) != c.file {
				t.Errorf("the file has %q (%v), want %q", text, err, c.file)
			}
		})
	}
}
