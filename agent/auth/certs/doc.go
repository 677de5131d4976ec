// Package certs keeps the certificates that the proxy shows to its clients.
//
// It owns the certificates from files, and reads these again when they change, so that a
// renewed certificate needs no reload. SetObtained adds certificates from an authority. Until
// the first one comes, clients get a self-signed one, which no status lists.
//
// It promises that a handshake takes no lock, that a certificate always has its own key,
// and that a changed file which is not valid leaves the previous certificate in use and is
// logged once. The log warns of a certificate from 14 days before it expires.
//
// It does not obtain certificates, staple OCSP responses, or check whether clients trust a
// certificate.
package certs
