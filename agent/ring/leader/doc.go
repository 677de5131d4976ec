// Package leader is the work of the member that Raft elected, for one term: it finds
// out which members are alive, plans the next table, proposes it, and grants the leases
// under which owners serve.
//
// Core is the part that decides: a pure step from an event and a time to
// actions, with no clock, goroutine or I/O, so that the simulator runs the very
// code that a cluster runs. Leader.Term runs a Core on a real cluster.
//
// It promises that one change is proposed at a time, that a lease is granted only after
// a quorum confirmed the leadership since it was requested, and that no member is marked
// down because of a single member's report, or of gossip alone (Core.isDead). It holds no
// sessions. No state outlives a term: a new leader starts from the table and from the
// messages that it receives.
//
// The rules that comments name, such as L2, are those of the page on the session protocol:
// website/content/docs/internals/session-protocol.md.
package leader
