// Package ratelimit limits how often each client may send a request.
//
// It owns the state of one route's clients, and promises that this has a fixed bound. It knows
// nothing of other agents: each counts the requests that it gets.
package ratelimit
