package session

import "github.com/rondel-project/rondel/agent/store/session/keyvalue"

// Most records are Redis strings. This file keeps each of them in one allocation beside its id and value.

// Labels are the texts of a record that writes seldom change.
type Labels struct {
	Type      keyvalue.Type // of a key's value; empty for other sessions
	Group     string
	Principal string
	Rotated   ID // the new id, if this is the tombstone of a rotation; flushes and deletion lists also use it
}

// extras are what few records need, or many share.
type extras struct {
	Labels
	filter *opFilter
}

// stringExtras are shared by all Redis strings.
var stringExtras = extras{Labels: Labels{Type: keyvalue.String}}

// Labels returns the record's labels.
func (r *Record) Labels() Labels {
	if r.extras == nil {
		return Labels{}
	}
	return r.extras.Labels
}

// SetLabels sets the labels of a record that is being built.
func (r *Record) SetLabels(l Labels) { r.setExtras(extras{l, r.filter()}) }

func (r *Record) filter() *opFilter {
	if r.extras == nil {
		return nil
	}
	return r.extras.filter
}

func (r *Record) setFilter(f *opFilter) {
	if f != r.filter() {
		r.setExtras(extras{r.Labels(), f})
	}
}

func (r *Record) setExtras(x extras) {
	switch x {
	case extras{}:
		r.extras = nil
	case stringExtras:
		r.extras = &stringExtras
	default:
		r.extras = new(x)
	}
}

// setOps replaces the operations of a record that is being built.
func (r *Record) setOps(ops []Op) {
	r.Ops = ops
	r.setFilter(nil)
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
		s.Attrs = NewAttrs(&s.attr)
		s.setOps(s.op[:0])
		return &s.Record
	}
	s := &single{*r, a}
	s.Attrs = NewAttrs(&s.attr)
	s.setOps(nil)
	return &s.Record
}

// withOps returns a copy of r with other operations, which keeps none of r's own memory alive.
func (r *Record) withOps(ops []Op) *Record {
	if a := r.Attrs.one; a != nil {
		r = r.withOnly(*a, 0)
	} else {
		r = new(*r)
	}
	r.setOps(ops)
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
	if s == nil || s.Attrs.one == nil || len(s.Ops) > 1 || len(s.Ops) == 1 && !op.serial().passes(s.Ops[0].serial()) {
		return false
	}
	s.Attrs.one = s.hold(*s.Attrs.one)
	s.op[0] = *op
	s.setOps(s.op[:])
	return true
}
