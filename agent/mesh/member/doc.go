// Package member has the types that identify and describe a member: its permanent id, the
// boot of one run of its process, the number that the leader has assigned, and its status
// in gossip.
//
// It owns these types, their text forms and the order of names in lists. It decides nothing,
// keeps no list of members and does no I/O.
package member
