// Package membudget divides the memory of the machine or control group among all that clients can make grow.
//
// Each such buffer, queue or cache has a Share, and its owner says what happens when that is full. Requests in the
// proxy have too many kinds of buffers to count, so they use what the shares leave: see Watch.
//
// Memory belongs to the process, so agents in one process have one budget. Sessions are not in it, since
// session.max_memory is theirs.
package membudget
