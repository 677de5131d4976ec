// Package rpc has the calls between agents: the numbers of the methods and kinds of
// messages, and functions that encode requests and responses as JSON.
//
// It promises that no two methods have one number. It does not implement the methods: the
// parts of the agent register functions for them.
package rpc
