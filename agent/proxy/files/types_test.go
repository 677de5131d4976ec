package files

import "testing"

func TestType_doesNotDependOnTheMachine(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"a.webm": "video/webm", "a.TS": "video/mp2t", "a.m3u8": "application/vnd.apple.mpegurl", "a.mov": "video/quicktime",
		"a.rss": "application/rss+xml", "a.atom": "application/atom+xml", "a.html": "text/html", "a.css": "text/css; charset=utf-8",
		"a.none": "application/octet-stream", "a": "application/octet-stream",
	} {
		if got := Type(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
