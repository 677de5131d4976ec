// Package proxyproto reads and writes the headers of the PROXY protocol, versions 1 and 2:
// a balancer sends one at the beginning of a connection, with the address of its client.
//
// It promises that Read reads exactly the header, at most MaxHeader bytes, so that another
// reader can continue on the socket, and that it returns an error for everything that the
// specification does not allow.
//
// It does not decide whose headers are trusted, and sets no deadline. It ignores the
// type-length-value fields of version 2, except for the checksum.
package proxyproto
