// Package debug is `rondel debug`: it writes what an agent reports of itself into an archive for support.
//
// It reads no sessions, tokens, keys or files of the agent. Of the configuration it keeps only values
// that are known to be harmless, so a new option is hidden until it is listed.
package debug
