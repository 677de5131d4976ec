// Package endpoint connects to the address of an instance: HOST:PORT, or the absolute path of a
// unix socket. Both kinds fail in the same ways, so callers need not tell them apart.
//
// It promises that no connection leads to the agent itself, whatever name the address has, except to
// a port that the agent's own configuration gives to that instance.
package endpoint
