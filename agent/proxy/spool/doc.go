// Package spool holds bodies between a slow client and an instance: the beginning of each in
// memory, the rest in a temporary file. All bodies of a proxy share one bound, and count by the
// bytes that have arrived, so a client cannot occupy space by announcing a length.
//
// The files have no name, and vanish with the process. Event loops must not use this package,
// because it waits for the disk.
package spool
