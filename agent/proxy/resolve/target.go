package resolve

import (
	"errors"
	"os"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// The errors of this package.
var (
	ErrWouldBlock = errors.New("an event loop cannot resolve the request")
	ErrDots       = errors.New("the rewritten path has a dot segment")
	ErrNoSlash    = errors.New("the rewritten path does not begin with a slash")
)

// Outcome is what is to happen with a request.
type Outcome uint8

// The outcomes.
const (
	Forward    Outcome = iota // the route's service gets it
	SendFile                  // it gets Target.File
	AddSlash                  // it names a directory without the final slash
	NotFound                  // it names a file that is never served
	Unreadable                // this machine cannot read its file
	LogIn                     // it has to pass Target.Needs, and is then resolved again
)

// Target is what a request would get.
type Target struct {
	Outcome Outcome

	// Path is the final path, escaped, and Query the final query.
	Path, Query []byte
	// Rewritten has both if a rewrite or a candidate has made them.
	Rewritten []byte
	// Candidate says where clients find the script in Rewritten, if files.try has chosen it.
	Candidate *route.Mapping
	// IsMapped says that strip_prefix or a rewrite has made Path.
	IsMapped bool
	// IsFixed says that the route gives Path to all its requests.
	IsFixed bool
	// IsFrontController says that a candidate has chosen the first of the route's scripts.
	IsFrontController bool

	// File is open, for SendFile. Name is the one that it was looked for by.
	File *files.File
	Name string
	// IsFallback says that other requests for the path get something else.
	IsFallback bool
	// IsMadeOfPath says that the request has chosen the name of the file itself.
	IsMadeOfPath bool

	// Places are the files and scripts that the request gets, or that the application may give it.
	Places []Place
	// Missing are those that this machine lacks. The application may have them on another one.
	Missing []Place
	// IsWithheld says that the rules of another agent refuse one of the Places.
	IsWithheld bool
	// Needs are the logins that another agent demands for them.
	Needs []files.Login
	// MayBeFile says that a member which may have the file has not replied.
	MayBeFile bool
}

// Release closes the target's file.
func (t *Target) Release() {
	if t.File != nil {
		t.File.Release()
		t.File = nil
	}
}

// Place is a file, a directory or a script below the root of a route.
type Place struct {
	// Name is "" if only Real is known. Both differ if a link is on the way.
	files.Place
	// Route has the root.
	Route *route.Entry
	// Mappings say at which paths clients find it.
	Mappings []route.Mapping

	// OtherLinks are further names of a file outside the root.
	OtherLinks []string

	// Sought is the name that was looked for. Name is another one if a compressed copy is sent for it.
	Sought string
	// PathInfo follows the name of a script.
	PathInfo string
	IsScript bool
	// IsFixed says that the request has no say in Name: it is the index of "/", a fallback, or written in the route.
	IsFixed bool
	// IsCopy says that the file stands beside one of which it is a copy, by its name.
	IsCopy bool
	// IsUnlikely says that it probably does not exist. It is a missing index while this machine has other files of the
	// site, or a script below another one.
	IsUnlikely bool
	// MayBeLink says of a missing one that a silent member may have a link of this name.
	MayBeLink bool
	// Top is the beginning of a missing one's name for which an Inquiry asks all members first. With "" it does not ask them.
	Top string
}

// NewPlace describes a file of a route's root for the route's host.
func NewPlace(site *route.Site, e *route.Entry, p files.Place, sought string) Place {
	place := Place{Place: p, Route: e, Mappings: e.Mappings, Sought: sought}
	if p.Linked != "" && p.Path != "" && site.HasRules() {
		place.OtherLinks = files.OtherNames(e.Root, p.Real, p.Path)
	}
	for _, name := range append([]string{p.Name, p.Real}, place.OtherLinks...) {
		if e.StripPrefix && isPublished(site, e.Root, name) {
			place.addMapping(route.Mapping{})
		}
		if p.Path != "" && (p.Name == sought || p.Name != p.Real) {
			place.IsCopy = place.IsCopy || hasOriginal(e.Root+name)
		}
	}
	return place
}

func (p *Place) addMapping(m route.Mapping) {
	if !slices.Contains(p.Mappings, m) {
		p.Mappings = append(slices.Clip(p.Mappings), m)
	}
}

// isPublished reports whether some route of the host serves a file at the path of its name.
func isPublished(site *route.Site, root, name string) bool {
	for e := range site.Around([]byte(name)) {
		if e.Root == root && slices.Contains(e.Mappings, route.Mapping{}) {
			return true
		}
	}
	return false
}

func hasOriginal(path string) bool {
	for original := range route.Originals(path) {
		if _, err := os.Stat(original); err == nil {
			return true
		}
	}
	return false
}
