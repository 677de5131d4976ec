// Package header handles the fields that proxies exchange with each other and with
// applications: the address of the client, the fields that only Rondel may write, and its
// cookies.
//
// It promises that only trusted proxies can name another client, and that no client can
// send a reserved field or one that changes the path, also not in a spelling that some
// applications treat as equal.
package header
