// Package diskroom finds out whether a directory accepts writes. It writes only to a disk that
// looks full, and leaves nothing behind.
package diskroom
