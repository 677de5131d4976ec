// Package agents starts agents, and other programs beside them, as processes on loopback
// addresses or in network namespaces: for the demo, for tests, for all benchmarks, and for
// tests of clients in other languages. It chooses their ports and waits until they are ready.
//
// It promises that a process does not outlive the one that started it, on Linux even if
// that is killed, and that clusters which start at the same time share no address. It does
// not restart a process that ends.
package agents
