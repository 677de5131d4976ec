// Package render turns the answers of a server into rules, once all its requests have been followed. It first
// denies the scripts that a route would run and nginx does not.
package render
