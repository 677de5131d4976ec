// Package rejected keeps account of the commands that Redis would run and Rondel rejects. Many clients
// swallow such errors, so operators have to learn of them from the log, the metrics and the web UI.
// It also counts the clients that fail to log in.
//
// It promises bounded memory, and that it shows no value and nothing of a key that looks like an id.
package rejected
