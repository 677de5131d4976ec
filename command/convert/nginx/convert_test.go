package nginx

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the expected results in testdata")

// TestConvert_files compares each file of testdata with its result. That has every message as a comment.
func TestConvert_files(t *testing.T) {
	t.Parallel()
	names, _ := filepath.Glob("testdata/*.conf")
	if len(names) == 0 {
		t.Fatal("testdata is empty")
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		result, err := convert(filepath.Base(name), string(text))
		if err != nil {
			t.Fatal(err)
		}
		if isReported := strings.HasSuffix(name, "-reported.conf"); isReported != (len(result.Differences) > 0) {
			t.Errorf("%s has these messages:\n%s", name, messages(result))
		}
		for _, n := range result.Differences {
			if !strings.Contains(string(result.Text), n.Text) {
				t.Errorf("%s lacks the comment for line %d", name, n.Line)
			}
		}
		expected := strings.TrimSuffix(name, ".conf") + ".hcl"
		if *update {
			err = os.WriteFile(expected, result.Text, 0o644)
		}
		if want, _ := os.ReadFile(expected); err != nil || string(want) != string(result.Text) {
			t.Errorf("%s differs (%v), -update writes it; now:\n%s", expected, err, result.Text)
		}
	}
}

func TestConvert_textStaysText(t *testing.T) {
	t.Parallel()
	result := mustConvert(t, "server { location = /a { return 200 'say \"%{ if x }\"\\n\\\\'; }\n odd \"a\nroute \\\"b\\\" {}\"; }")
	all := load(t, result)
	if got := all.table.Match([]byte("a.test"), []byte("/a")).Respond.Body; got != "say \"%{ if x }\"\n\\" {
		t.Errorf("the body is %q", got)
	}
	if strings.Contains(string(result.Text), "\nroute \"b\"") {
		t.Errorf("a comment has become a route:\n%s", result.Text)
	}
}
