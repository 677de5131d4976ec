// Package sqltest starts PostgreSQL and MariaDB for tests and benchmarks, from the programs
// that are installed on this machine.
//
// A server has a temporary directory with its data and its unix socket. It runs as an
// unprivileged user, since both refuse to run as root. It ends with Close, or by a signal from
// the system if the test itself is killed.
package sqltest
