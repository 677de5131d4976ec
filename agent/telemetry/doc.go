// Package telemetry names every figure that an agent publishes, in one place,
// and keeps those that are counted rather than read.
//
// Each agent has a registry of its own, since several may run in one process.
// Counting is safe from anywhere, takes no lock and allocates nothing. What
// another part keeps anyway (sessions held, the ring's epoch) is read from it
// when metrics are requested, through Sources.
//
// Names begin with rondel_; times are in seconds; labels take few values, all
// known beforehand or set by the operator: never a session, a client or a path.
//
// Serve is the port for monitoring systems; the HTTP API reads the registry, too. The figures
// of memberlist and raft are not published: both send them to go-metrics' global sink, in which
// several agents would mix.
//
// Packages below it: accesslog writes the access log, and trace sends spans to a collector.
// Start with metrics.go.
package telemetry
