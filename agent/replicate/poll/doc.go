// Package poll reads a session from its replicas while the owner is silent, in serve mode (R6).
//
// Each acknowledged write is on at least one in-sync replica beside the owner (S1), and any successor keeps
// a record that all of them hold. So if they agree, their record is the present one. A poll needs neither
// a leader nor a verdict on the owner, and changes nothing.
package poll
