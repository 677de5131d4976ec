// Package message holds what the members of a cluster send each other to
// replicate sessions, and how that is encoded.
//
// It promises that Decode returns what Append was given, and an
// error for anything else. It decides nothing: package replicate says when each
// message is sent and what follows from it.
package message
