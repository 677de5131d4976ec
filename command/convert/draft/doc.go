// Package draft turns what a converter has found into a configuration file. Its input says for each zone of a site
// which rule answers first. It drops what is redundant, merges rules into routes, orders and names these, and writes HCL.
//
// The text that it returns has passed agent/config on this machine. A route that did not pass denies its path, with a
// note. The package knows nothing of the language that was converted.
package draft
