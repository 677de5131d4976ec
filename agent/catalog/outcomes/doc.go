// Package outcomes finds out from the responses that users get whether an instance, a machine, a service or
// the whole site fails.
//
// Each proxy keeps its counts of the last seconds in a [Window], and publishes those that look bad to it or to
// another member. Every member adds them up and gets the same faults from [Judge]. A healthy site publishes
// nothing.
//
// The package does no I/O.
package outcomes
