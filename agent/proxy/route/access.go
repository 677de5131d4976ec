package route

import "bytes"

// Access says which paths of a host one client may use. The first rule that covers a path decides.
// It goes with a request to the agent that finds the script, which may have other routes.
type Access []PathRule

// PathRule is the path of a route, and the status with which that rejects the client, or 0.
type PathRule struct {
	Path   string
	Status int
}

// AccessAt returns the Access of a client whom the routes reject with a status. It is empty if none does.
func (t *Table[T]) AccessAt(host []byte, status func(T) int) (a Access) {
	if !t.restricts {
		return nil
	}
	needed := 0
	add := func(list []entry[T]) {
		for i := range list {
			if a = append(a, PathRule{list[i].path, status(list[i].value)}); a[len(a)-1].Status != 0 {
				needed = len(a)
			}
		}
	}
	host = Hostname(host)
	add(t.clean.exact[string(host)]) // in the order of index.find
	for _, h := range t.clean.suffix {
		if len(host) > len(h.suffix) && bytes.HasSuffix(host, []byte(h.suffix)) {
			add(h.entries)
		}
	}
	add(t.clean.any)
	return a[:needed]
}

// Status returns the status with which a decoded and cleaned path is rejected, or 0.
func (a Access) Status(path string) int {
	for _, r := range a {
		if covers(r.Path, []byte(path)) {
			return r.Status
		}
	}
	return 0
}
