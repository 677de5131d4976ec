// Package version has the version of this program: the release, and the commit and date
// that the build sets with -ldflags -X, or else that the go command records.
//
// It does not compare versions.
package version
