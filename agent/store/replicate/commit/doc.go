// Package commit is the fourth stage of a request: it decides when a change is safe, and then stores it.
//
// A Committer has two implementations. Replicas logs a write, sends it to all in-sync replicas, and commits it when
// each has acknowledged it (W5). External saves it in an external store, and also loads records from there. Renewals
// is the same for a deadline, which needs no write (E4).
//
// The package owns the pending writes, and makes every change of a record that a request causes. It guarantees that
// each write ends with exactly one final Event, and that reads see a change only after it is committed (R1).
//
// It knows nothing of what a change means, or of the requests that wait for a write: package run drains the events.
package commit
