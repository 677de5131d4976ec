// Command page measures a whole page view in a cluster: the proxy, the way to the instance,
// and the application's session. It compares Rondel, set up as the manual says, with HAProxy on
// each host and Redis with two replicas: once plain, and once with TLS between hosts and WAIT.
// See `make bench-page`.
//
// With -zones it measures the traffic between three zones, and the latency of a page when they are
// far apart, beside HAProxy, Redis and Sentinel. See `make bench-zones`.
//
// With -outage it measures how long writes wait, and how many are lost, when a machine dies or is
// cut off, beside Redis and Sentinel. See `make bench-outage`.
//
// Hosts are network namespaces, so it needs root. None has a route to the outside.
package main
