// Package trace sends spans of proxied requests to an OpenTelemetry collector.
//
// It continues the trace of a client that has one (traceparent), and begins one for a share
// of the others; the trace's id is the request's id then. It never delays a request: spans
// that the collector does not take in time are dropped and counted. Spans have no paths,
// addresses of clients or ids of sessions.
package trace
