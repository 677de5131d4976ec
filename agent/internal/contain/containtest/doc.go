// Package containtest keeps containment from hiding bugs. After FailOnBugs, a
// runtime error such as a nil dereference stops the process. Panics that a test injects are contained.
package containtest
