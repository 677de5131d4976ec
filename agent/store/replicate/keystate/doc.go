// Package keystate has what an owner knows about Redis keys beside their records: the tickets of WATCH.
//
// None of it is replicated or stored.
package keystate
