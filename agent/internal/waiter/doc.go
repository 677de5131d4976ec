// Package waiter gives in-memory connections the deadlines of a net.Conn.
package waiter
