// Package gate decides what a client may have. Gate.decide is the one function that does.
//
// It promises that the proxy sends a file, runs a script or forwards a request only if the client passes the rules for
// the name that it asked for, and for the name of what it actually gets. The rules are allow, deny, rate_limit, both logins,
// hide, and a respond that refuses.
//
// A request passes the gate twice. Admit judges the request's own names, so a client without a login causes no access
// to the disk. Authorize judges the names of the target that package resolve has found, and returns the Permit without
// which nothing is delivered. The gate remembers what has passed, so a rate limit counts once and a password is hashed once.
//
// names.go lists the names. exceptions.go says which routes' rules hold for a name, and has every exemption.
// hide.go is the only code that applies hide.
//
// It does not know which option has led to a target, and it neither reads files nor answers requests.
package gate
