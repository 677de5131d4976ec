package command_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/redis/command"
)

// The page about Redis clients names every command, and another test compares it with a real Redis.
func TestCommands_areDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../website/content/docs/redis-commands.md")
	if err != nil {
		t.Fatal(err)
	}
	supported, _, _ := strings.Cut(string(page), "\n## Unsupported")
	names := command.Names()
	for _, name := range names {
		if !strings.Contains(supported, "`"+name+"`") {
			t.Errorf("the page does not name %s", name)
		}
		name = strings.ToLower(strings.ReplaceAll(name, " ", "|"))
		if !slices.ContainsFunc(families, func(f map[string][]sample) bool { return f[name] != nil }) {
			t.Errorf("%s is not compared with a real Redis", name)
		}
	}
	if len(names) < 50 {
		t.Errorf("only %d commands", len(names))
	}
}
