// Package backendtest tests stores of sessions: Run has the rules that every backend.Store must
// keep. Memory is a store without a disk that can fail, hang and lose its responses, for tests of
// what is built on stores.
//
// Only tests import it.
package backendtest
