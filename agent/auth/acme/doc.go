// Package acme obtains certificates from a certificate authority, and renews
// them, by the protocol of RFC 8555.
//
// It owns the account with the authority, the certificates and their folder, and the
// responses to challenges: by HTTP (HTTP-01) or in a TLS handshake (TLS-ALPN-01,
// RFC 8737).
//
// It promises that all its work ends with Run, that a certificate is replaced only by a
// newer one, and that the pauses grow while the authority refuses. In a cluster one agent
// orders a certificate and the others copy it, and each agent can respond to the
// authority.
//
// It does not listen, serve certificates to clients, use verification by DNS (so it gets
// no wildcards), or revoke certificates.
package acme
