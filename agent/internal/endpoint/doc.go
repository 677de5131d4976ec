// Package endpoint connects to the address of an instance: HOST:PORT, or the absolute path of a
// unix socket. Both kinds fail in the same ways, so callers need not tell them apart.
package endpoint
