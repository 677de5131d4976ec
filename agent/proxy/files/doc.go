// Package files answers requests with files.
//
// It owns which names are served (name.go), how a file is found on this machine (disk.go, open.go) or
// at another agent (remote.go), which files are never served (place.go), and its response (serve.go).
//
// It promises that nothing outside a root and its linked directories is read, that dot files, PHP source and the agent's private
// files are not served, also by way of links, and that every request sees the file as it is on disk.
//
// Its functions wait for the disk, so event loops must not call them. It knows no versions of HTTP
// and no access rules.
package files
