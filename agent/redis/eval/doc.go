// Package eval gets scripts applied atomically and exactly once.
//
// A script goes to the owner of its key, which runs it like any other command. So a busy key costs
// one round trip and has no conflicts. Other keys wait meanwhile, so that gives up after about a
// millisecond, or at a second key. Then the owner runs the script as a batch: see Executor.RunBatch.
//
// There are no batches with an external store. Then the Runner of the client's
// agent runs the script on a snapshot of the key. Its effect goes to the owner as plain commands, on
// the condition that nobody has written the key since.
package eval
