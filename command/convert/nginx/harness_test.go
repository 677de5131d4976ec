package nginx

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
)

// noFiles keeps includes away from the files of this machine.
type noFiles struct{}

func (noFiles) Read(string) ([]byte, error) { return nil, fs.ErrNotExist }
func (noFiles) Glob(string) []string        { return nil }

func convert(name, text string) (draft.Result, error) {
	file, err := nginxconf.Read(name, []byte(text), noFiles{})
	if err != nil {
		return draft.Result{}, err
	}
	file.Dir = nginxconf.DefaultDir
	return Convert(file)
}

func mustConvert(t *testing.T, text string) draft.Result {
	t.Helper()
	result, err := convert("site.conf", text)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func messages(result draft.Result) string {
	var b strings.Builder
	for _, n := range result.Differences {
		fmt.Fprintf(&b, "%s:%d: %s\n", n.File, n.Line, n.Text)
	}
	return b.String()
}
