// Package replica holds the state of one member in the replication protocol: the
// newest table, the records, what is known of the other members, the clock for
// stamps and the log for the disk.
//
// State answers questions that every part of the protocol asks: which member
// serves a slot, which copies must acknowledge a write, whether the lease is
// valid. It also collects what a step sends. It promises that each change of a
// record is logged before anything that depends on it leaves.
//
// Owns is what the table says. IsOpen is true from the end of the takeover on. Serves adds
// what a member does without a leader. LeaseOver and MayServe say whether it may answer now.
//
// It takes no decisions: the parts of package replicate do, and the packages
// touch and takeover.
package replica
