package route

// Destination is where a request ends up: at a file in the root of its route, or at that route's service.
type Destination struct {
	// Route is that of the request. It is nil while the destination is not known.
	Route  *Entry
	IsFile bool
	// IsHTTP says that the service may speak HTTP. A FastCGI service runs another application in each root.
	IsHTTP bool
}

// isOf reports whether an entry delivers the same files or the same application.
func (d Destination) isOf(e *Entry) bool {
	own := d.Route
	switch {
	case e.Index == own.Index:
		return true
	case e.Respond.Status != 0:
		return false
	case d.IsFile && e.Root != "" && e.Root == own.Root:
		return true
	}
	return e.Service == own.Service && (d.IsHTTP || e.Root == own.Root || e.Root == "" || own.Root == "")
}

// Publishes reports whether some route gives clients the files or the application of a route at a cleaned path, without a
// prefix. It ignores the patterns and conditions of other routes: they show that the application has pages there.
func (s *Site) Publishes(own *Entry, isHTTP bool, path, query []byte) bool {
	d := Destination{Route: own, IsFile: true, IsHTTP: isHTTP}
	s.useQuery(query)
	s.usePath(path)
	for e := range s.Reachable(path) {
		if e.Mount() == "" && d.isOf(e) && (e.Index != own.Index || s.fitsPattern(e)) {
			return true
		}
	}
	return false
}

// MatchingFor is Matching and Chosen for a name of a request that ends up at a destination. An entry that would take the
// name elsewhere is not chosen, and does not end the list: it says nothing about what the request gets.
func (s *Site) MatchingFor(d Destination, path, query []byte) (hits []Hit, chosen Hit) {
	hits = s.Matching(path, query)
	if chosen = Chosen(hits); chosen.Entry == nil || d.Route == nil || d.isOf(chosen.Entry) {
		return hits, chosen
	}
	// Wider hosts stay out, since no request for this one meets their rules.
	hits, chosen = nil, Hit{}
	var last *Entry // without a condition
	for e := range s.Reachable(path) {
		if last != nil && !e.sharesPrefix(last) || s.excess != NoExcess {
			break
		}
		met := s.holds(e)
		if met == NotMet {
			continue
		}
		if hits = append(hits, Hit{e, met}); chosen.Entry == nil && met >= IsMet && d.isOf(e) {
			chosen = Hit{e, met}
		}
		if chosen.Entry != nil && !e.IsConditional() {
			last = e
		}
	}
	return hits, chosen
}
