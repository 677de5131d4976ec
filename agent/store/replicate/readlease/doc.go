// Package readlease lets in-sync replicas answer reads without asking the owner.
//
// A Lender is the owner's side, with its Loans, and a Borrower the replica's.
// While a lease runs, no write is committed
// that the replica neither has nor knows to be pending (R2). The replica answers for the slots whose
// writes it knows to be committed (R3). Only the owner moves a deadline.
// Leases are asked for by reads, so an idle cluster has none.
//
// The package answers no requests: package route does.
package readlease
