package route

// Access says which paths of a host one client may use. The first rule that covers a path decides.
// It goes with a request to the agent that finds the script, which may have other routes.
type Access []PathRule

// PathRule is the path of a route, and the status with which that rejects the client, or 0.
type PathRule struct {
	Path   string
	Status int
}

// Access returns that of a client whom the routes reject with a status. It is empty if none does. It has
// only plain routes: the rules of the others are applied when that agent names the script's paths.
func (s Site[T]) Access(status func(T) int) (a Access) {
	if !s.table.restricts {
		return nil
	}
	needed := 0
	s.table.clean.eachHost(s.host, func(p *paths[T]) bool {
		for _, e := range p.all {
			if e.refines() {
				continue
			}
			if a = append(a, PathRule{e.path, status(e.value)}); a[len(a)-1].Status != 0 {
				needed = len(a)
			}
		}
		return true
	})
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
