package website

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestDocs_everyCitedRuleIsDefinedOnce(t *testing.T) {
	t.Parallel()
	const code = `[EILNPRSWX][0-9]{1,2}[a-f]?`
	defined := map[string]bool{}
	for _, m := range find(t, `\*\*[^*\n]+ \((`+code+`)\)\.?\*\*`, read(t, docs+"/internals/session-protocol.md")) {
		if defined[m[1]] {
			t.Errorf("%s is defined twice", m[1])
		}
		defined[m[1]] = true
	}
	comment, cited := regexp.MustCompile(`(?m)(^|\s)// .*`), regexp.MustCompile(`\b`+code+`\b`)
	for _, dir := range []string{"../agent/store", "../agent/ring", "../agent/sessions", "../agent/cluster", "../agent/redis"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			comments := strings.Join(comment.FindAllString(read(t, path), -1), "\n")
			for _, name := range cited.FindAllString(comments, -1) {
				if !defined[name] {
					t.Errorf("%s cites %s, which session-protocol.md does not define", path, name)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
