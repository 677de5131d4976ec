package files

import (
	"errors"
	"io"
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
}

// Part is the reply to a Query.
type Part struct {
	Info
	// Data is not encoded as JSON, which would cost more than all else.
	Data []byte `json:"-"`
}

// ReadPart answers a Query with a file below root.
func (d *Disk) ReadPart(root string, q Query) (Part, error) {
	f, err := d.Open(root, string(q.Name), q.Codings)
	if err != nil {
		return Part{}, err
	}
	defer f.Release()
	if q.Offset < 0 || q.Offset > f.Size {
		return Part{}, errChanged
	}
	r, part := f.reader(), Part{Info: f.Info, Data: make([]byte, min(PartSize, f.Size-q.Offset))}
	if _, err = r.Seek(q.Offset, io.SeekStart); err == nil {
		_, err = io.ReadFull(r, part.Data)
	}
	return part, err
}

// OpenRemote opens a file at the agent that ask calls.
func OpenRemote(q Query, ask func(Query) (Part, error)) (*File, error) {
	first, err := ask(q)
	if err != nil {
		return nil, err
	}
	f := newFile(string(q.Name), first.Info)
	f.content = section{io.NewSectionReader(&remote{ask: ask, query: q, part: first}, 0, f.Size)}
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
