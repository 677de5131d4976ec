// Package topology describes the members as the nodes of a Redis Cluster. Every member serves every key,
// so a client that has an old topology still gets right replies.
package topology
