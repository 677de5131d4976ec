// Package ratelimit limits how often each client may send a request.
//
// It owns the state of one route's clients, and promises that this has a fixed bound. It does
// not talk to other agents, but can merge their buckets into its own.
package ratelimit
