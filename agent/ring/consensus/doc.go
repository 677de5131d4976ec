// Package consensus keeps the ring's table in a Raft log: hashicorp/raft, a
// write-ahead log on disk and a state machine that is one ring.Table.
//
// It promises that a change is applied on every server in the same order and only to
// the table that it was planned from, that a table never changes once it is returned,
// that a server with a damaged or shortened log does not start, since it might vote
// twice, and that the members form one cluster and not several. The leader's work runs
// one term at a time, after a barrier.
//
// agent/ring/leader plans the changes and decides which members are servers.
package consensus
