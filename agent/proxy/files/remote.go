package files

import (
	"cmp"
	"errors"
	"io"
	"slices"
)

// PartSize is how much of a file one call between agents carries.
const PartSize = 128 << 10

var errChanged = errors.New("the file has changed while it was sent")

// Query asks another agent for a part of a file. It names no directory: that agent's own
// configuration says where the route's files are.
type Query struct {
	Route string
	// Accel is the prefix in the route's accel_redirect, or "" for its root.
	Accel string
	// Name is bytes because it need not be UTF-8.
	Name    []byte
	Codings []Coding
	Offset  int64
	// InfoOnly asks for a Part without Data.
	InfoOnly bool
	// Locate asks only what the name leads to, even if that is never served: see the function Locate.
	Locate bool `json:",omitempty"`
	// Host and Client are the request's host and address, for that agent's rules. Without
	// them, a query gets only what every client may have.
	Host, Client string
	// Conditions says which of the asking agent's conditions the request meets, as route.Site.Report does.
	Conditions map[string]bool `json:",omitempty"`
	// Passed are the logins that the request has passed at the agent that asks.
	Passed []Login
}

// Login is the basic_auth of a route if Path is empty. Otherwise it is the decision of the route's forward_auth
// about that path, which is percent-encoded.
type Login struct{ Route, Path string }

// WithheldError means that another agent has the file, but its rules keep it from the request. The Part says why.
type WithheldError struct{ Part }

func (*WithheldError) Error() string { return "another agent withholds the file" }

// Part is the reply to a Query.
type Part struct {
	Info
	// Real is Place.Real, for the rules of the agent that asks.
	Real []byte
	// Data is not encoded as JSON, which would cost more than all else.
	Data []byte `json:"-"`
	// IsNoFile is Place.IsNoFile.
	IsNoFile bool `json:",omitempty"`
	// Hidden says that the other agent's rules refuse the file to this client.
	Hidden bool `json:",omitempty"`
	// Needs are the logins that the request has to pass before it gets the file.
	Needs []Login `json:",omitempty"`
}

// Place returns where the other agent has found a name.
func (p Part) Place(name string) Place {
	return Place{Name: name, Real: cmp.Or(string(p.Real), name), IsNoFile: p.IsNoFile}
}

// ReadPart answers a Query with a file below root.
func (d *Disk) ReadPart(root string, q Query, filter Filter, linked ...string) (Part, error) {
	f, err := d.Open(root, string(q.Name), q.Codings, filter, linked...)
	if err != nil {
		return Part{}, err
	}
	defer f.Release()
	if q.Offset < 0 || q.Offset > f.Size {
		return Part{}, errChanged
	}
	r, part := f.reader(), Part{Info: f.Info, Real: []byte(f.place.Real)}
	if q.InfoOnly {
		return part, nil
	}
	part.Data = make([]byte, min(PartSize, f.Size-q.Offset))
	if _, err = r.Seek(q.Offset, io.SeekStart); err == nil {
		_, err = io.ReadFull(r, part.Data)
	}
	return part, err
}

// OpenRemote opens a file at the agent that ask calls.
func OpenRemote(q Query, ask func(Query) (Part, error), filter Filter) (*File, error) {
	first, err := ask(q)
	if err != nil {
		return nil, err
	}
	return first.Open(q, ask, filter)
}

// Open is OpenRemote for a caller that has the first reply already.
func (p Part) Open(q Query, ask func(Query) (Part, error), filter Filter) (*File, error) {
	if p.Hidden || len(p.Needs) > 0 {
		return nil, &WithheldError{p}
	}
	name := string(q.Name) + p.Coding.extension()
	place := p.Place(name)
	if err := check(place, filter); err != nil {
		i := slices.Index(q.Codings, p.Coding)
		if i < 0 {
			return nil, err
		}
		q.Codings = q.Codings[i+1:] // the filter may accept the file, but not this copy
		return OpenRemote(q, ask, filter)
	}
	f := newFile(string(q.Name), place, p.Info)
	f.content = section{io.NewSectionReader(&remote{ask: ask, query: q, part: p}, 0, f.Size)}
	return f, nil
}

// section is the content of a remote file. The other agent keeps nothing open for it.
type section struct{ *io.SectionReader }

func (section) Close() error { return nil }

// remote reads a file of another agent. It keeps the last query and its reply.
type remote struct {
	ask   func(Query) (Part, error)
	query Query
	part  Part
}

func (r *remote) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < r.query.Offset || at >= r.query.Offset+int64(len(r.part.Data)) {
			r.query.Offset, r.part.Data = at, nil
			next, err := r.ask(r.query)
			if err != nil {
				return n, err
			}
			if next.Info != r.part.Info || len(next.Data) == 0 {
				return n, errChanged
			}
			r.part = next
		}
		n += copy(p[n:], r.part.Data[at-r.query.Offset:])
	}
	return n, nil
}
