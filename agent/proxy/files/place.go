package files

import (
	"errors"
	"fmt"
)

var (
	// ErrLink means that a symbolic link leads to a file that may not be served.
	ErrLink = errors.New("a symbolic link leads out of the root and of files.links, or to a file that is never served")
	// ErrPrivate means that the file is in the data directory, or a key or secret of the agent.
	ErrPrivate = errors.New("it belongs to data_dir, or has a key or secret of the agent")
	// ErrDenied means that the Filter has rejected the file.
	ErrDenied = errors.New("the file is not for this request")
)

// Place is where a file that was opened really is.
type Place struct {
	// Name is the name below the root that was opened, with the index or the extension of a copy.
	Name string
	// Real is Name without the links that stay inside the root.
	Real string
	// Linked is the name below the directory outside the root that has the file, or "".
	Linked string
	// Path is the whole path without links, or "" if another agent has the file.
	Path string
	// IsNoFile says that Locate has found something else, such as a directory.
	IsNoFile bool

	isPrivate bool
}

// Filter reports whether a file may be opened. Nil allows all.
type Filter func(Place) bool

// check rejects a file that is never served, or that a filter rejects. Every file passes it for every request, whether it
// comes from the disk, from memory or from another agent.
func check(p Place, filter Filter) error {
	switch {
	case p.isPrivate:
		return fmt.Errorf("%s: %w", p.Path, ErrPrivate)
	case p.Real != p.Name && !isPublic(p.Real), p.Linked != "" && !isPublic(p.Linked): // nothing is opened by a Name that is not public
		return fmt.Errorf("%s: %w", p.Name, ErrLink)
	case filter != nil && !filter(p):
		return ErrDenied
	}
	return nil
}
