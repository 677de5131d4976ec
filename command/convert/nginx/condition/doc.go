// Package condition divides a set of requests by a test of its path, its headers, a variable or a file.
//
// Its functions get a way for the requests that pass, one for those that fail, and one that all take if no route can
// tell them apart. They return the answers of those ways in the order of the routes.
package condition
