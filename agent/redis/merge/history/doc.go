// Package history remembers what the Redis clients of one agent have read. [Reads] finds the value that a
// write was made from, where that is certain. [Losses] finds the writes that replace a value which their
// request has not read.
package history
