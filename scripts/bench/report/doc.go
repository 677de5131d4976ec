// Package report writes the results of benchmarks into the performance page.
//
// Each run replaces one section as a whole and states its command, build and machine there, so
// that no table mixes runs. The package measures nothing.
package report
