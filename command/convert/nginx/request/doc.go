// Package request has the sets of requests that the converter follows, with their variables and paths.
//
// A Request is a value, and each step returns a changed copy. What all of them share is in Conversion and Findings.
package request
