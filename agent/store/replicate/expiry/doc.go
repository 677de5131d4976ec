// Package expiry decides which sessions end because their time is over or memory is short, and which
// writes are rejected for lack of room (E1).
//
// It writes no tombstones itself: package run does, as it does any other write. With an external store nothing ends
// here, and Cache only bounds what is in memory.
package expiry
