package route

import (
	"net/url"
	"strings"
	"testing"
)

func FuzzIsWellFormed(f *testing.F) {
	for _, path := range []string{"/", "*", "/a%zz", "/a%2", "/%00", "/..", "/a/../b", "/a//%2e%2e/..", "/a%2F..%2F..", "/..;/a", `/a\..\..`} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		decoded, err := url.PathUnescape(path)
		want := err == nil && strings.HasPrefix(path, "/") && !strings.Contains(decoded, "\x00")
		depth := 0
		for segment := range strings.SplitSeq(decoded, "/") {
			switch segment {
			case "", ".":
			case "..":
				depth--
			default:
				depth++
			}
			want = want && depth >= 0
		}
		if got := IsWellFormed([]byte(path)); got != want {
			t.Errorf("IsWellFormed(%q) = %t, want %t", path, got, want)
		}
	})
}
