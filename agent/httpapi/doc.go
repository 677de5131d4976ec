// Package httpapi is the HTTP API: it translates requests into calls on the parts of
// the agent, and their results into the types of package api.
//
// A new endpoint is one line in the table in endpoints.go and one function: a handler,
// or an operation if it does one thing to one session. Operations run in event loops as
// well as through net/http, and both start and respond to them in the same way: operation.go
// and response.go.
//
// It promises that names in paths are decoded exactly once and never cause a redirect,
// that JSON values reach the session engine as they were sent and are answered as they
// were stored, that every failure is a JSON error with a stable code, that bodies, waits
// and queues are limited, and that a request can do no more than its role allows. It logs
// neither session ids nor contents nor keys.
//
// It keeps no state but the Idempotency-Keys of session creations, and makes no decisions:
// it needs the rest of the agent through the interfaces in interfaces.go.
//
// Packages below it: listener opens the port, dispatch owns the connections, jsontext reads and writes
// JSON without changing it, eventstream writes responses without an end, openapi describes the API,
// overview says in words how the cluster is, and ui is the web UI. Start with endpoints.go.
package httpapi
