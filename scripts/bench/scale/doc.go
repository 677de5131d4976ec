// Command scale is `make bench-scale`: it grows a cluster with 10,000 Redis keys on this machine, while a client writes.
// At each size it kills a tenth of the agents one at a time, and starves all of CPU time. It measures how long the cluster
// takes to be healthy again, counts the keys, and measures the idle CPU time. It needs Linux.
package main
