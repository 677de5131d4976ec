package session

import "github.com/rondel-project/rondel/agent/session/keyvalue"

// Most records are Redis strings. This file keeps each of them in one allocation beside its id and value.

// Labels are the texts of a record that writes seldom change.
type Labels struct {
	Type      keyvalue.Type // of a key's value; empty for other sessions
	Group     string
	Principal string
	Rotated   ID // the new id, if this is the tombstone of a rotation
}

// stringLabels are shared by all Redis strings.
var stringLabels = Labels{Type: keyvalue.String}

// Labels returns the record's labels.
func (r *Record) Labels() Labels {
	if r.labels == nil {
		return Labels{}
	}
	return *r.labels
}

// SetLabels sets the labels of a record that is being built.
func (r *Record) SetLabels(l Labels) {
	switch l {
	case Labels{}:
		r.labels = nil
	case stringLabels:
		r.labels = &stringLabels
	default:
		r.labels = new(l)
	}
}

// single is a record with its only attribute.
type single struct {
	Record
	attr Attr
}

// small also has room for one operation, which a key remembers for a while after each write.
type small struct {
	single
	op [1]Op
}

// withOnly returns a copy of r with this attribute alone, and no operations yet. ops is how many will follow.
func (r *Record) withOnly(a Attr, ops int) *Record {
	if ops == 1 {
		s := &small{single: single{*r, a}}
		s.Attrs, s.Ops, s.filter = NewAttrs(&s.attr), s.op[:0], nil
		return &s.Record
	}
	s := &single{*r, a}
	s.Attrs, s.Ops, s.filter = NewAttrs(&s.attr), nil, nil
	return &s.Record
}

// withOps returns a copy of r with other operations, which keeps none of r's own memory alive.
func (r *Record) withOps(ops []Op) *Record {
	if a := r.Attrs.one; a != nil {
		r = r.withOnly(*a, 0)
	} else {
		r = new(*r)
	}
	r.Ops, r.filter = ops, nil
	return r
}

// newRecord returns an empty record. If it will probably have one attribute, it is in a small one.
func newRecord(oneAttr bool) (*Record, *small) {
	if !oneAttr {
		return new(Record), nil
	}
	s := new(small)
	return &s.Record, s
}

// hold returns a copy of an attribute that the record gets: in the small record's memory, if there is one.
func (s *small) hold(a Attr) *Attr {
	if s == nil {
		return new(a)
	}
	s.attr = a
	return &s.attr
}

// remember reports whether the operation is the only one to be remembered, and there is only one
// attribute. Then it moves both into its memory, so that the record does not keep an older one.
func (s *small) remember(op *Op) bool {
	if s == nil || s.Attrs.one == nil || len(s.Ops) > 1 || len(s.Ops) == 1 && !s.Ops[0].isOver(op) {
		return false
	}
	s.Attrs.one = s.hold(*s.Attrs.one)
	s.op[0] = *op
	s.Ops, s.filter = s.op[:], nil
	return true
}
