// Package wan builds machines from network namespaces, and forwards the packets between them in this
// process. So a link can delay, lose and count packets on a kernel without netem. It is for tests
// and benchmarks, and needs Linux, root and iproute2.
package wan
