// Package keyvalue describes a key as commands see it, and what they can change. It stands between
// package session, which keeps keys in records, and the packages that implement commands, so that
// neither imports the other.
package keyvalue
