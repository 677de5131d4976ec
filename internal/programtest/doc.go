// Package programtest builds rondel and other programs for tests that run them as processes.
//
// Go's cache of test results sees only the files that a test's own process reads. This package
// reports the sources of a program to that cache, so the test runs again when they change. It
// also promises that agents which these tests start share no secret with other agents of the
// user. Only tests import it.
package programtest
