package fastcgi

import "strings"

// Access is how a proxy of release 3c72b741 says which paths its client may reach by a link to a script. The first rule
// that covers a path decides.
type Access []PathRule

// PathRule is the path of a route, and the status with which that rejects the client, or 0.
type PathRule struct {
	Path   string
	Status int
}

// Status returns the status with which a decoded and cleaned path is rejected, or 0.
func (a Access) Status(path string) int {
	for _, r := range a {
		rest, ok := strings.CutPrefix(path, r.Path)
		if ok && (rest == "" || rest[0] == '/' || strings.HasSuffix(r.Path, "/")) {
			return r.Status
		}
	}
	return 0
}
