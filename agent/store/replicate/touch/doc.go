// Package touch replicates the deadlines of sessions that were used (E4).
//
// A use moves a session's deadline. The replicas get each deadline with a margin, which a new owner adds (E3). So a
// use within the margin that they have all acknowledged is covered: its answer need not wait. Uses are collected in
// rounds. A round is sent within 250 ms, with the next tick if a use is not covered, and at the end of the step if an
// answer waits for it. Each peer gets one bounded batch at a time.
//
// The package promises that the replicas have every deadline of a round when Acked
// says so. It does not answer requests: commit.Renewals does when a round is
// acknowledged.
package touch
