// Package mux carries many byte streams over one connection between two agents, in an event loop.
//
// It owns the frames and their flow control. All streams that write in a round of the loop share
// one system call.
//
// It guarantees that a stream behaves as a TCP connection does: each half closes by itself, a
// failure is not taken for a normal end, and what was sent before either can be read. A stream
// that is not read stalls no other, and holds at most its window. An idle one has no buffer.
//
// It does not dial, encrypt or retry, and does not look at the bytes. Libraries such as yamux
// do the same with goroutines, whose wake-ups are what this package saves.
package mux
