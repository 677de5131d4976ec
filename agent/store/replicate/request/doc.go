// Package request has what the stages pass on: an Op, and the List in which a stage leaves what it has finished.
//
// An Op belongs to the one stage that holds it, so its fields are public. The package decides nothing.
package request
