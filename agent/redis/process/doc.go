// Package process reads what the operating system knows about this process, for INFO.
//
// It guarantees that each call is quick enough for an event loop, and says so if a value is not known.
package process
