package report

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// Write replaces the text between <!-- section --> and <!-- /section --> in file with the tables
// and a description of the run. peers are the versions of the other servers. A missing file or
// section is created. Without a file name, Write does nothing.
func Write(file, section, tables string, peers ...string) error {
	if file == "" {
		return nil
	}
	page, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	begin, end := "<!-- "+section+" -->\n", "<!-- /"+section+" -->\n"
	before, rest, hasBegin := strings.Cut(string(page), begin)
	_, after, hasEnd := strings.Cut(rest, end)
	if hasBegin && !hasEnd {
		return fmt.Errorf("%s lacks the line %s", file, strings.TrimSpace(end))
	}
	text := "\n" + strings.TrimSpace(tables) + "\n\n" + describeRun(peers) + "\n\n"
	return os.WriteFile(file, []byte(before+begin+text+end+after), 0o644)
}
