// Package fanout calls other members while a client waits.
//
// It promises that a member which has stopped replying delays requests once, and not each for its own timeout.
//
// It does not know what the calls are about, or how they travel.
package fanout
