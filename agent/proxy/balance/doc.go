// Package balance chooses an instance for a request that may go to several: by the
// policy of its route, by weight, by load, or by a key.
//
// [Backend] is the lasting state of an instance, [Instance] is a backend in one
// snapshot, and [Candidates] are the instances of a service as a route sees them. The
// package also has slow start, the limit of requests for each instance with its queue,
// and ejection.
//
// What it promises: round robin is exact, also by weight. An instance never gets more
// requests at a time than its limit; others wait in order of arrival. An instance that
// fails several clients, or leaves them waiting, is ejected for a while, but never the
// last one. Choosing takes no lock and allocates nothing.
//
// It does no I/O and does not know sessions: see packages upstream and affinity.
package balance
