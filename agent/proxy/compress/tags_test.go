package compress

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

func TestTags_leaveAnApplicationsWeakTags(t *testing.T) {
	t.Parallel()
	var tags Tags
	const line = `If-Match: W/"a", W/"b,W/", "c"`
	if got := string(tags.AppendIfMatch(nil, []byte(line))); got != `If-Match: "a", "b,W/", "c"` {
		t.Errorf("before any response: %s", got)
	}
	for _, tag := range []string{`W/"a"`, `"b,W/"`} {
		var r http1.Response
		r.Set("ETag", tag)
		tags.Observe(&r)
	}
	if got := string(tags.AppendIfMatch(nil, []byte(line))); got != `If-Match: W/"a", "b,W/", "c"` {
		t.Errorf("after a weak and a strong tag: %s", got)
	}
}

func FuzzAppendIfMatch(f *testing.F) {
	f.Add(`W/"a", "b`)
	f.Add("*")
	f.Fuzz(func(t *testing.T, line string) {
		got := string(new(Tags).AppendIfMatch(nil, []byte(line)))
		if strings.ReplaceAll(got, "W/", "") != strings.ReplaceAll(line, "W/", "") {
			t.Errorf("%q becomes %q", line, got)
		}
	})
}
