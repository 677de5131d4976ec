// Command idle is `make bench-idle`: it measures the CPU time and memory of clusters of 3 and
// 12 agents that have no requests. It needs Linux.
package main
