// Package session defines a session: its id, its record with attributes and versions, how
// requests change a record, how two records are merged, and how all of that is encoded.
//
// A session can also be the key of a Redis client (key.go). The caller passes in what commands
// do to it (Env.Run).
//
// It promises that a record never changes after it was created, that Apply and Merge depend
// only on their arguments, and that decoders return an error for damaged bytes.
//
// It does not decide who owns a session, and has no clock: callers pass the time.
package session
