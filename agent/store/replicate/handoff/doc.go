// Package handoff brings records that were acknowledged without a slot's owner, or without all replicas, to the
// owner (S5, S6).
//
// A member offers its hinted records until the owner has merged and replicated them: Handoffs has both ends. Order
// keeps a request from arriving before the records that it must see.
//
// The package may clear a record's hint. It changes no record: the owner merges each as a write of package run.
package handoff
