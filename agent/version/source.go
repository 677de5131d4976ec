package version

import (
	"regexp"
	"runtime/debug"
	"time"
)

// pseudoVersion matches the time and the commit in a version such as
// v0.0.0-20260504140210-d9758204abcd.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

// source returns the commit and its date as the go command recorded them. Of a module that it
// downloaded by a tag it records only that tag, which then stands for the commit.
func source(build *debug.BuildInfo) (commit, date string) {
	for _, s := range build.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value[:min(len(s.Value), 12)]
		case "vcs.time":
			date = s.Value
		}
	}
	if commit != "" || build.Main.Version == "(devel)" {
		return commit, date
	}
	if m := pseudoVersion.FindStringSubmatch(build.Main.Version); m != nil {
		if at, err := time.Parse("20060102150405", m[1]); err == nil {
			return m[2], at.Format(time.RFC3339)
		}
	}
	return build.Main.Version, ""
}
