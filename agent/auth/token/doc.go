// Package token creates and verifies the tokens of the HTTP API, and defines their roles.
//
// A token is signed with a key derived from the cluster's secret, so every agent can verify
// it by itself.
//
// It promises that a text which a Gate accepts was created by Sign with one of its secrets, and
// has neither expired nor been revoked; and that the connections which a Gate holds end within a
// second of their token.
//
// It keeps no list of tokens and revocations: those are in the cluster's table.
package token
