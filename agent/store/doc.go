// Package store is the area of records, and of keeping their copies equal. Its code is in:
//
//	session    a record, how a request changes it, and how two records are merged
//	replicate  the protocol between the owner of a slot and its replicas
//	wal        a member's records on its own disk
//	backend    records in a directory or a database, instead of at the members
//
// Start with session.Apply, then read replicate/doc.go. agent/sessions connects these parts for one agent.
package store
