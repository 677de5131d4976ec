// Package files answers requests with files.
//
// It owns which names are served (name.go), how a file is found on this machine (disk.go) or at
// another agent (remote.go), and its response (serve.go).
//
// It promises that nothing outside a root is read, that dot files and PHP source are not served,
// also by way of links, and that every request sees the file as it is on disk.
//
// Its functions wait for the disk, so event loops must not call them. It knows no routes and no
// versions of HTTP.
package files
