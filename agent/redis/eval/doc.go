// Package eval gets scripts applied atomically and exactly once.
//
// A script goes to the owner of its key, which runs it like any other command. So a busy key costs
// one round trip and has no conflicts. Other keys wait meanwhile, so that gives up after about a
// millisecond, or at a second key. Then the owner runs the script as a batch: see Executor.RunBatch.
//
// The Runner of the client's agent sends the script there. If the script declares no key, or begins with another one,
// the Runner first runs it up to its first key, to find the owner.
package eval
