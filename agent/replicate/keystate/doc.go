// Package keystate has what an owner knows about Redis keys beside their records: the tickets of
// WATCH, the operations that it took over with a slot, and those that changed nothing.
//
// None of it is replicated or stored.
package keystate
