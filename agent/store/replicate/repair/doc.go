// Package repair compares the replicas of open slots now and then, and repairs what differs (E5).
//
// In-sync replicas should never differ, so each difference that a hand-off does not explain counts as a divergence.
//
// The package owns the comparisons under way. It changes no record: it has package transfer send the owner's, and tells
// replicas to discard theirs.
package repair
