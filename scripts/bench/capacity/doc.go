// Capacity measures the memory of a million Redis keys, and the time to refill a server with them, for three agents
// and for Redis with two replicas. With -soak it runs a site's traffic against full agents instead.
package main
