// Package rediscopy copies keys between two servers that speak the Redis protocol, once or until it is
// stopped. copy.go finds the keys, read.go and write.go carry them, and follow.go learns of changes.
//
// It guarantees that the source gets only commands that read, that a key arrives whole or not at all,
// and that it holds one batch of values at a time. To follow, it keeps about 50 bytes for each key.
//
// It knows nothing of agents: Rondel is one more such server.
package rediscopy
