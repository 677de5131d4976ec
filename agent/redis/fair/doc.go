// Package fair shares a few CPUs among the costly work of many Redis clients.
//
// Go runs all goroutines in turn, so a hundred that compute delay each step of every other request. A
// Queue lets only a few run. Among those that wait, each client gets the same CPU time, and short work
// passes long work (weighted fair queueing).
package fair
