package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/releasetest"
)

func TestLastRelease_commandsAndFlags(t *testing.T) {
	t.Parallel()
	flag := regexp.MustCompile(`(?m)^  (-[\w-]+=?).*\n((?:      .*\n)+)`) // with "=" if it takes a value
	promise := regexp.MustCompile(`(default:? [^ ]+)\)|(RONDEL_\w+|may be repeated)`)
	var facts []string
	for _, name := range commandNames() {
		facts = append(facts, "rondel "+name)
		help := run(t, "", append(strings.Fields(name), "-h")...).stdout
		for _, f := range flag.FindAllStringSubmatch(help, -1) {
			usage := "rondel " + name + " " + f[1]
			facts = append(facts, usage)
			for _, p := range promise.FindAllStringSubmatch(strings.Join(strings.Fields(f[2]), " "), -1) {
				facts = append(facts, usage+" ("+p[1]+p[2]+")")
			}
		}
	}
	releasetest.Compare(t, facts)
}

func TestEncryptFlag(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]int{"MDEyMzQ1Njc4OWFiY2RlZg==": 0, strings.TrimSpace(run(t, "", "keygen").stdout): 0, "hunter2": 1} {
		got := run(t, "", "validate", "-dev", "-encrypt="+value)
		if got.code != want || strings.Contains(got.stdout+got.stderr, value) {
			t.Errorf("-encrypt=%s: %+v, want exit code %d and the value hidden", value, got, want)
		}
	}
}
