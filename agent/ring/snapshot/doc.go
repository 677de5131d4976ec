// Package snapshot is the format of the files that `rondel snapshot` writes: a description
// for people, and the table of the ring as package ring encodes it.
//
// It promises that a changed or incomplete file is noticed, and that every later version of
// the format has a first line that this one understands. It does not know what is in the
// table.
package snapshot
