// Package backend describes stores that keep sessions outside of the members: a directory
// (package file) or a database (package sql). With session.backend = "ring" there is none.
//
// A Store promises that a change is durable before Save returns, and that a change is made
// only to the version that it was computed from. So an owner that was cut off never overwrites
// what the next owner has written. It does not decide who serves a session, keeps no cache,
// and does not know what is in a session's data: package replicate does.
package backend
