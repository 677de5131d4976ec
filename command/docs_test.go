package command

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/command/term"
)

var update = flag.Bool("update", false, "write testdata and the website's pages of commands")

// sharedOptions finds the parts of a help text that the index states for all commands.
var sharedOptions = regexp.MustCompile(`\n  -format=.*\n.*\n|\nOptions for the connection to the agent:\n(\n(  .*\n)+)+`)

// TestWebsite_everyCommandHasItsPage checks that the pages equal the commands' help texts.
func TestWebsite_everyCommandHasItsPage(t *testing.T) {
	t.Parallel()
	dir := "../website/content/docs/commands"
	shared := sharedOptions.FindAllString(run(t, "", "members", "-h").stdout, -1)
	if len(shared) != 2 {
		t.Fatalf("want -format and the options for the connection, got %q", shared)
	}
	format, connection := shared[0], shared[1]
	want := map[string]string{"index.md": index() + "\n## Shared options\n\n```" + format + connection + "```\n"}
	for _, name := range commandNames() {
		help := run(t, "", append(strings.Fields(name), "-h")...).stdout
		if !strings.Contains(help, "\nExamples:\n") && !strings.Contains(help, "\nSubcommands:\n") {
			t.Errorf("rondel %s has no example", name)
		}
		want[strings.ReplaceAll(name, " ", "-")+".md"] = commandPage(name, help, format, connection)
	}
	for file, text := range want {
		golden(t, filepath.Join(dir, file), text)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if _, ok := want[e.Name()]; !ok {
			t.Errorf("%s describes no command", filepath.Join(dir, e.Name()))
		}
	}
}

// TestWebsite_showsTheExamples checks that the programs on the page equal those in
// examples/, which are tested.
func TestWebsite_showsTheExamples(t *testing.T) {
	t.Parallel()
	block := regexp.MustCompile("(?s)(<!-- (examples/\\S+) -->\n```\\w+\n)(.*?)(```\n)")
	const page = "../website/content/docs/getting-started.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, page, block.ReplaceAllStringFunc(string(text), func(old string) string {
		part := block.FindStringSubmatch(old)
		program, err := os.ReadFile("../" + part[2])
		if err != nil {
			t.Error(err)
		}
		return part[1] + string(program) + part[4]
	}))
}

// commandPage returns a help text as a page, with a link in place of the shared options.
func commandPage(name, help, format, connection string) string {
	var shared []string
	for _, part := range []struct{ text, name string }{{format, "`-format`"}, {connection, "connection"}} {
		if before, after, ok := strings.Cut(help, part.text); ok {
			help, shared = before+after, append(shared, part.name)
		}
	}
	if !strings.Contains(help, "\nOptions:\n\n  -") {
		help = strings.Replace(help, "\nOptions:\n", "", 1)
	}
	page := fmt.Sprintf("# rondel %s\n\n```\n%s```\n", name, help)
	if len(shared) > 0 {
		page += "\n[Shared options](index.md#shared-options): " + strings.Join(shared, ", ") + ".\n"
	}
	return page
}

func index() string {
	var b strings.Builder
	b.WriteString("# Commands\n\n" +
		"Each command explains itself with `-h`; these pages are that text, written by `make docs`.\n\n" +
		"Results are on stdout, all else on stderr. Commands that read print a table for people and, with `-format=json`, one JSON\n" +
		"document for scripts: lists are sorted and `[]` when empty, times are RFC 3339, errors are one line of text on stderr.\n" +
		"Options take one dash or two, before or after the arguments; `--` ends them. Exit codes: 0 success, 1 failure, 2 wrong usage.\n\n" +
		"| command | does |\n| --- | --- |\n")
	for _, name := range commandNames() {
		if command, err := registry(term.Streams{})[name](); err == nil {
			fmt.Fprintf(&b, "| [`%s`](%s.md) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), command.Synopsis())
		}
	}
	return b.String()
}

func golden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil || string(want) != got {
		t.Errorf("%s is not up to date (%v), `make docs` writes it; now:\n%s", path, err, got)
	}
}
