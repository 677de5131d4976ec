package command

import (
	"iter"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// unedited are fields whose changes are collected in an edited.
type unedited struct{ Fields }

func (u unedited) With(t Type, set []Field, remove []string) Fields {
	if t == String {
		return u.Fields.With(t, set, remove)
	}
	e := &edited{applied: u.Fields, places: map[string]int{}, count: u.Len()}
	return e.With(t, set, remove)
}

func (u unedited) Emptied() Fields { return unedited{u.Fields.Emptied()} }

// edited are fields with changes that are applied only when a command needs the fields in some order. Each change of
// the fields themselves copies a path of their trees. Unlike others, they change in place.
type edited struct {
	applied Fields
	of      Type
	set     []Field
	remove  []string
	places  map[string]int // of the names in set; removed for those in remove
	count   int
}

const removed = -1

func (e *edited) With(t Type, set []Field, remove []string) Fields {
	e.of = t
	for _, f := range set {
		place, isNamed := e.places[f.Name]
		if isNamed && place != removed && !f.Anew {
			e.set[place].Value = f.Value
			continue
		}
		if !e.prepare(f.Name) {
			e.count++
		}
		e.places[f.Name], e.set = len(e.set), append(e.set, f)
	}
	for _, name := range remove {
		if e.prepare(name) {
			e.count--
		}
		e.places[name], e.remove = removed, append(e.remove, name)
	}
	return e
}

// prepare applies the changes if they have a name already, and reports whether there is such a field.
func (e *edited) prepare(name string) (exists bool) {
	if _, isNamed := e.places[name]; isNamed {
		e.apply()
	}
	_, exists = e.applied.Get(name)
	return exists
}

// apply returns the fields with all changes.
func (e *edited) apply() Fields {
	if len(e.places) > 0 {
		e.applied = e.applied.With(e.of, e.set, e.remove)
		e.set, e.remove = e.set[:0], e.remove[:0]
		clear(e.places)
	}
	return e.applied
}

func (e *edited) Get(name string) ([]byte, bool) {
	switch place, isNamed := e.places[name]; {
	case !isNamed:
		return e.applied.Get(name)
	case place == removed:
		return nil, false
	default:
		return e.set[place].Value, true
	}
}

func (e *edited) Len() int { return e.count }

func (e *edited) Size() int { return e.apply().Size() }

func (e *edited) All() iter.Seq2[string, []byte] { return e.apply().All() }

func (e *edited) Index(o keyvalue.Order, key uint64, name string) int {
	return e.apply().Index(o, key, name)
}

func (e *edited) Range(o keyvalue.Order, skip int, backward bool) iter.Seq[keyvalue.Item] {
	return e.apply().Range(o, skip, backward)
}

func (e *edited) Emptied() Fields { return unedited{e.applied.Emptied()} }
