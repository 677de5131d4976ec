package version

import (
	"runtime"
	"runtime/debug"
)

// Release is the version of the source tree. The part behind the dash is empty in a
// release.
const Release = "0.1.0-dev"

// Set by GNUmakefile with -ldflags; the program never changes them.
var (
	commit string
	date   string
)

// Info is what `rondel version` shows.
type Info struct {
	Version string
	Commit  string
	Date    string
	Go      string
}

// Get returns the version of this binary.
func Get() Info {
	info := Info{Version: Release, Commit: commit, Date: date, Go: runtime.Version()}
	if build, ok := debug.ReadBuildInfo(); ok && commit == "" {
		info.Commit, info.Date = source(build)
	}
	return info
}

// String returns one line for people: "rondel v0.1.0-dev (abc1234)".
func (i Info) String() string {
	s := "rondel v" + i.Version
	if i.Commit != "" {
		s += " (" + i.Commit + ")"
	}
	return s
}
