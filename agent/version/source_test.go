package version

import (
	"runtime/debug"
	"testing"
)

func TestSource_afterGoInstall(t *testing.T) {
	t.Parallel()
	clone := []debug.BuildSetting{{Key: "vcs.revision", Value: "d9758204abcd0123456789"}, {Key: "vcs.time", Value: "2026-05-04T14:02:10Z"}}
	for _, c := range []struct {
		version      string
		settings     []debug.BuildSetting
		commit, date string
	}{
		{"v0.1.0+dirty", clone, "d9758204abcd", "2026-05-04T14:02:10Z"},
		{"v0.0.0-20260504140210-d9758204abcd", nil, "d9758204abcd", "2026-05-04T14:02:10Z"},
		{"v0.1.1-0.20260504140210-d9758204abcd", nil, "d9758204abcd", "2026-05-04T14:02:10Z"},
		{"v0.1.0", nil, "v0.1.0", ""},
		{"(devel)", nil, "", ""},
	} {
		commit, date := source(&debug.BuildInfo{Main: debug.Module{Version: c.version}, Settings: c.settings})
		if commit != c.commit || date != c.date {
			t.Errorf("%s: got %q and %q, want %q and %q", c.version, commit, date, c.commit, c.date)
		}
	}
}
