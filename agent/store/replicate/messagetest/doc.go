// Package messagetest has sample messages and a sample table for tests of replication.
package messagetest
