// Package copies is the part of a member that holds replicas for the owners of slots. Copies
// stores what the owners send, and says what it has. Retirement removes the records that this
// member must not hold any more.
//
// It promises that a replica never goes back to an earlier version, and that no record is removed
// that other members may still need. It does not decide which slots a member has replicas of: the
// table does.
package copies
