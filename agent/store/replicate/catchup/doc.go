// Package catchup brings learners up to date, and asks the leader to count them as in sync (N9, N10).
//
// It promises that a learner has every record and deadline of a slot before the leader is asked. Package
// transfer sends the records, and package commit the writes that happen meanwhile.
package catchup
