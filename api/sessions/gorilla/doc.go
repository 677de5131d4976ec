// Package gorilla keeps the sessions of github.com/gorilla/sessions in Rondel.
//
// Only this package depends on gorilla/sessions.
package gorilla
