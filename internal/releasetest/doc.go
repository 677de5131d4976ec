// Package releasetest compares what users rely on with the last release: commands, flags,
// options, defaults, routes and metrics.
//
// A test describes its package's part as facts, one per line. Every fact that was recorded in
// the package's testdata/release.txt must still hold; new ones may be added. `make record-release`
// adds today's facts to these files when a release is made. scripts/apidiff.sh compares the Go API.
//
// [Binary] builds a release, for tests that run it beside this build.
package releasetest
