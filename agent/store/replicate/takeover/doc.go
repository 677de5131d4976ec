// Package takeover opens a slot at its new owner (N3).
//
// The owner seals the other replicas in sync: from then on they accept nothing from
// an earlier owner. They answer with checksums. If all are equal, the slot is open.
// Otherwise the owner lists the differences, fetches the latest record of each
// session, and has all replicas store it in the new slot epoch.
//
// The package promises that a slot opens only when all replicas in sync hold the same
// records. It does not serve requests, and does not decide who the owner is.
package takeover
