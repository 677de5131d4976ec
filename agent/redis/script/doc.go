// Package script runs Lua scripts as Redis does, within limits on time and memory. It knows no keys:
// a Host runs the commands that a script calls.
//
// The interpreter is gopher-lua, which can stop between two instructions but neither counts memory
// nor stops inside a library function. So rewrite.go turns each operation that allocates, or differs
// from Lua's, into a call that charges the budget, and this package has its own version of each library function whose
// cost a script can choose, or whose result differs from Lua 5.1's.
//
// A script reaches no file, socket or process, and leaves nothing behind for the next one.
package script
