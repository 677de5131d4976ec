// Command flood measures how long Redis commands take at an agent whose proxy gets more TLS handshakes
// or downloads than it can serve. It fails if a command fails or the ring changes. Run it with
// `make bench-flood`.
package main
