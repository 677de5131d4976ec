// Package answer builds the answer to a set of requests, merges it with those of its index and fallback, and
// reports where a route would differ from nginx.
package answer
