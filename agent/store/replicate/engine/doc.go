// Package engine runs a replicate.Node in an agent, among goroutines, connections, a
// clock and maybe a disk.
//
// It owns the lock around the Node, and gives it one event at a time: requests,
// messages, tables and ticks. It promises that a message or an answer leaves only when
// the disk has what it depends on, and that a panic inside the Node ends the process.
// Readers that need no step (the proxy, the HTTP API) read a View without a lock.
//
// It decides nothing about sessions, and knows no connections: a Link sends.
package engine
