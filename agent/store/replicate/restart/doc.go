// Package restart carries a member's sessions from one process to the next: what a process saves
// at an orderly stop, whose saved sessions the next one waits for (S10), and what it may serve before a
// table names it (S7).
//
// It guarantees that a slot which another member went on serving is not saved, and that saved
// records count in a cluster with a leader only if the table confirms that they are in sync.
//
// It reads and writes no files: package sessions/saved does.
package restart
