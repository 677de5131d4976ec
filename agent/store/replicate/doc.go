// Package replicate keeps the copies of each session equal: the protocol by which the
// owner of a slot and its successors agree. Node is one member's part of it. It routes
// messages, requests and ticks to the types in this package, one for each task.
//
// It promises that the next state of a Node, and what it sends, depend only on its state
// and the event: it has no clock, no goroutine, and no decision depends on the order of a
// map. So the simulation in the package sim can run it through cuts, pauses and crashes,
// and repeat each run. DESIGN.md lists the parts and their guarantees.
//
// It does not decide which member owns a slot or takes over from a dead one: package leader
// does, by the rules of package ring. It has no connections: package engine runs a Node in an
// agent.
package replicate
