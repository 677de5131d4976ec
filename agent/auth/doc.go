// Package auth is the area of secrets, tokens and certificates. Its code is in:
//
//	secret  the cluster's secret, and the keys derived from it
//	token   API tokens and their roles
//	certs   certificates from files
//	acme    certificates from a CA by ACME
//
// Start with secret/secret.go. The logins of a site's users are in agent/proxy/login.
package auth
