// Package peers configures the servers that the benchmarks compare, on loopback: Redis with two
// replicas, and the proxies Rondel, HAProxy, nginx, Caddy and a plain httputil.ReverseProxy, each
// for speed and sticky sessions.
//
// Package agents starts and ends their processes. This one measures nothing.
package peers
