// Package once makes a write take effect once, however often it is sent (W7). It follows RIFL (Lee et
// al., SOSP 2015).
//
// The agent at which a write enters gives it a number, and the lowest number that it still awaits in
// that slot: the mark. A write that changes a record leaves its result in that record, where it reaches
// the replicas. The owner alone keeps the results of the others. Both go when a mark passes them; for
// keys, session.Table sees to that with each write of their slot.
//
// The package sends nothing and changes no record: packages route and run do.
package once
