// Package convert is rondel convert, which translates the configuration of another server.
//
// Package nginxconf reads nginx's files, nginx translates them, and draft writes and checks the result. Package
// pattern compares regular expressions for the last two.
package convert
