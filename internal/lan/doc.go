// Package lan builds machines on one Ethernet switch from network namespaces, for tests and
// benchmarks. It needs Linux, root and iproute2. No packet leaves the namespaces.
package lan
