// Package login finds out who sends a request: by a password from an htpasswd file (basic.go), or by
// asking another server (forward.go).
//
// It guarantees that every failure rejects the request, that no error has a password or a hash in it,
// and that a bounded number of hashes are computed at once.
//
// Its functions wait for disks, hashes and servers, so event loops must not call them. It does not know
// which routes a request passes.
package login
