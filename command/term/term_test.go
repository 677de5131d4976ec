package term

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode"
)

func TestTable_alignsAndCleans(t *testing.T) {
	t.Parallel()
	table := NewTable("Name", "State")
	table.Row("web1", "alive")
	table.Row("long-name\x1b[31m", "")
	var b bytes.Buffer
	if err := table.Write(&b); err != nil {
		t.Fatal(err)
	}
	if want := "Name            State\nweb1            alive\nlong-name?[31m  -\n"; b.String() != want {
		t.Errorf("got\n%swant\n%s", b.String(), want)
	}
}

func TestWriteJSON_keepsTextAsItIs(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	document := struct {
		A string
		L []string
		M map[string]int
	}{A: "<&>"}
	if err := WriteJSON(&b, document); err != nil {
		t.Fatal(err)
	}
	if want := "{\n  \"A\": \"<&>\",\n  \"L\": [],\n  \"M\": {}\n}\n"; b.String() != want {
		t.Errorf("got %q", b.String())
	}
}

func TestWriteJSON_escapesControlCharacters(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	if err := WriteJSON(&b, map[string]any{"\u0085": json.RawMessage("\"\u009d\x7f\""), "a": "\u009b1m\u00a0ě"}); err != nil {
		t.Fatal(err)
	}
	if want := "{\n  \"a\": \"\\u009b1m\u00a0ě\",\n  \"\\u0085\": \"\\u009d\\u007f\"\n}\n"; b.String() != want {
		t.Errorf("got %q", b.String())
	}
}

func FuzzClean(f *testing.F) {
	f.Add("a\x1b]0;title\a\nb\xff")
	f.Fuzz(func(t *testing.T, s string) {
		if got := Clean(s); strings.ContainsFunc(got, unicode.IsControl) {
			t.Fatalf("%q has control characters", got)
		}
	})
}
