// Package datadir is an agent's data directory: its format, its lock against a second agent,
// the names of all files in it, and what says who this agent is: its node id, the
// cluster that it belongs to, and the last table that it saw.
//
// It promises that a node id never changes and is used by one agent at a time. It
// does not know the contents of the files that other packages keep there. An agent
// without a data directory has a Dir, too, in which nothing is kept.
package datadir
