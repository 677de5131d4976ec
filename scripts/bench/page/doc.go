// Command page measures a whole page view in a cluster: the proxy, the way to the instance,
// and the application's session. It compares Rondel, set up as the manual says, with HAProxy on
// each host and Redis with two replicas: once plain, and once with TLS between hosts and WAIT.
// See `make bench-page`.
//
// Hosts are network namespaces on a bridge, so it needs root. None has a route to the outside.
package main
