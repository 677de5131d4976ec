// Package eval gets scripts applied atomically and exactly once.
//
// A script first goes to the owner of its key, which runs it like any other command. So a busy key
// costs one round trip and has no conflicts. Other keys wait meanwhile, so the owner gives up after
// about a millisecond, with nothing changed. It also gives up a long transaction on a large key.
//
// Then the script runs here, on a snapshot of the key, and its effect goes to the owner as plain
// commands on the condition that nobody has written the key since. While members of protocol 2 are
// left, all scripts take this way, and so do the commands that those members lack.
package eval
