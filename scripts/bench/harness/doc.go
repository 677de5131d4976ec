// Package harness has what the benchmarks share besides their processes, which package agents
// starts: the command line, the checks of what they need, and the CPU time and memory of processes.
//
// It guarantees that a benchmark which cannot run exits with an error that names the cause and the remedy.
package harness
