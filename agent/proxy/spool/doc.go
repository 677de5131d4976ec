// Package spool holds bodies between a slow client and an instance: the beginning of each in
// memory, the rest in a temporary file. All bodies of an agent share one bound, and count by the
// bytes that have arrived, so a client cannot occupy space by announcing a length. Each client
// has a share of that bound, and the files leave half of the disk's free space alone.
//
// The files have no name, and vanish with the process. Event loops must not use this package,
// because it waits for the disk.
package spool
