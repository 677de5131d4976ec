// Package verdict decides whether a member serves a session from its record, says that it is missing, or cannot tell.
//
// The owner of an open slot always knows. The question arises for a member that serves a slot alone (S2), after a
// restart (S7), or as a stand-in (S8). "Missing" logs a user out, and "cannot tell" gives them a 503, so neither is a
// safe default. Judge.decide has all cases.
//
// The package only reads. It sends nothing, and holds no requests.
package verdict
