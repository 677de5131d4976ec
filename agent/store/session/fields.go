package session

import (
	"cmp"
	"iter"
	"slices"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// fields implements keyvalue.Fields with the attributes of a key. Pointers to them cost no allocation in a keyvalue.Key.
type fields Attrs

var noFields fields

func (f *fields) Get(name string) ([]byte, bool) {
	if a := ifLiving(Attrs(*f).get(name)); a != nil {
		return a.Value, true
	}
	return nil, false
}

func (f *fields) Len() int { return Attrs(*f).living() }

func (f *fields) Size() int { return Attrs(*f).totals().size }

func (f *fields) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for a := range Attrs(*f).Listed {
			if !yield(a.Name, a.Value) {
				return
			}
		}
	}
}

func (f *fields) Index(o keyvalue.Order, key uint64, name string) int {
	return Attrs(*f).tree(o).index(key, name)
}

func (f *fields) Range(o keyvalue.Order, skip int, backward bool) iter.Seq[keyvalue.Item] {
	return func(yield func(keyvalue.Item) bool) {
		each := func(x item) bool { return yield(keyvalue.Item{Key: x.key, Name: x.attr.Name, Value: x.attr.Value}) }
		if t := Attrs(*f).tree(o); backward {
			t.descend(skip, each)
		} else {
			t.ascend(skip, each)
		}
	}
}

func (f *fields) With(t keyvalue.Type, set []keyvalue.Field, remove []string) keyvalue.Fields {
	s := Attrs(*f)
	attrs, places := make([]*Attr, 0, len(set)+len(remove)), s.places(t)
	for _, x := range set {
		attrs = append(attrs, &Attr{Name: x.Name, Value: x.Value, Place: places.next(x)})
	}
	for _, name := range remove {
		attrs = append(attrs, &Attr{Name: name, Dead: true})
	}
	sortAttrs(attrs)
	return new(fields(s.with(attrs, false).indexed(t)))
}

func (f *fields) Emptied() keyvalue.Fields { return &noFields }

// Listed yields the attributes that are not removed: by Place if they are few, else by name.
func (s Attrs) Listed(yield func(*Attr) bool) {
	switch {
	case s.many == nil:
		s.All(yield)
	case s.many.lastPlace == 0 || s.living() > keyvalue.MaxSmall:
		s.many.living.ascend(0, func(x item) bool { return yield(x.attr) })
	default:
		list := make([]*Attr, 0, 16)
		s.many.living.ascend(0, func(x item) bool {
			list = append(list, x.attr)
			return true
		})
		slices.SortStableFunc(list, func(a, b *Attr) int { return cmp.Compare(a.Place, b.Place) })
		slices.Values(list)(yield)
	}
}

func (s Attrs) lastPlace() uint32 {
	switch {
	case s.many != nil:
		return s.many.lastPlace
	case s.one != nil:
		return s.one.Place
	}
	return 0
}

// places gives the fields of one change their Attr.Place. The zero value gives none.
type places struct {
	before Attrs
	last   uint32
	room   int // for further fields in a small collection
}

func (s Attrs) places(t keyvalue.Type) places {
	if t != keyvalue.Hash && t != keyvalue.Set {
		return places{}
	}
	return places{s, s.lastPlace(), keyvalue.MaxSmall - s.living()}
}

func (p *places) next(f keyvalue.Field) uint32 {
	old := ifLiving(p.before.get(f.Name))
	switch {
	case old != nil && !f.Anew:
		return old.Place
	case p.room <= 0:
		return 0
	}
	p.last, p.room = p.last+1, p.room-1
	return p.last
}
