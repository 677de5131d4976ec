// Package contain limits a panic to the connection or the request that caused it. Otherwise one
// request would stop the agent, and the client's retries would stop the agents with the replicas.
//
// Each goroutine, timer and event loop callback that works for a client defers Panic, with a function that
// closes what the client holds. A lock that is held around such work is released by defer.
//
// Code that changes replicated state contains nothing: after a panic there the state may be
// corrupt, and the agent exits.
//
// The counts and the log belong to the process, as the runtime's metrics do.
package contain
