// Package sql keeps sessions in PostgreSQL, or in MySQL or MariaDB.
//
// It owns two tables, creates them and brings them up to date: rondel_sessions has a row for
// each session, rondel_store one row with the version of the tables and the id of the store.
// All that differs between the databases is in dialect.go and in the files that are named after them.
//
// Changes of different sessions that arrive at the same time are committed together: see group.go.
//
// Each call ends within a bounded time, whatever the database does. A connection that is lost
// is replaced when it is needed. The package promises what backend.Store does if the database
// is set up to keep what it has committed.
package sql
