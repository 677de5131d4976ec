// Package merge joins two changes of one value that know nothing of each other, as when two
// requests of a user put something into the cart at the same time: each application has read the
// value, changed it, and writes it back as a whole.
//
// It knows JSON and what PHP stores: sessions, serialized arrays and objects, and these inside a
// serialized string. It compares both values with the one that they were made from, entry by entry.
// What only one side has changed is kept. Where both have changed the same entry, or a value has no
// entries, the later value wins, and the caller learns that a change was lost.
package merge
