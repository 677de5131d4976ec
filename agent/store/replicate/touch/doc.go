// Package touch replicates the deadlines of sessions that were used (E4).
//
// A use moves a session's deadline. The copies may know a deadline that is up to
// State.TouchLag behind: a new owner adds that much (E3). So a use is sent to the
// copies only if it moves the deadline further than that. Uses are collected in
// rounds. A round is sent with the next tick, or at the end of a step if an answer
// waits for it. Each peer gets one bounded batch at a time.
//
// The package promises that the copies have every deadline of a round when Acked
// says so. It does not answer requests: package replicate does when a round is
// acknowledged.
package touch
