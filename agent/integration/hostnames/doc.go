// Package hostnames tests instances whose address is a host name. Its tests replace the resolver of their process
// by a DNS server on loopback, so they have a package of their own.
package hostnames
