package command

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Draft collects the changes of several commands to a key, which stays as it is.
type Draft struct {
	Key // after the changes

	base     Key
	written  bool // Fields is a fieldList of the draft's own
	expires  bool // Left was set
	rewrites bool // as in Change
	// For Key.Restamp: the key was deleted, and these fields were set or removed since.
	deleted bool
	named   map[string]bool
}

// NewDraft returns a draft without changes.
func NewDraft(key Key) *Draft { return &Draft{Key: key, base: key} }

// Apply adds the change of a command that has run on d.Key.
func (d *Draft) Apply(ch Change) {
	existed := d.Type != None
	if d.Restamp {
		d.note(ch)
	}
	if ch.Delete && existed {
		d.replace(None, nil)
	}
	switch {
	case ch.Put:
		d.replace(String, fieldList{{Name: StringField, Value: ch.Value}})
	case len(ch.Set) > 0 && ch.Type != d.Type:
		d.replace(ch.Type, fieldList(nil).with(ch.Set))
	case len(ch.Set) > 0:
		d.replace(ch.Type, d.own().without(ch.Remove).with(ch.Set))
	case len(ch.Remove) > 0 && d.Type != None:
		d.replace(d.Type, d.own().without(ch.Remove))
	}
	d.rewrites = d.rewrites || d.written || ch.Rewrites
	if ch.Expire && d.Type != None {
		d.Left, d.expires = ch.Left, true
	}
}

// note records what a comparison with the original key would not show.
func (d *Draft) note(ch Change) {
	if d.deleted = d.deleted || ch.Delete; d.named == nil {
		d.named = map[string]bool{}
	}
	for _, f := range ch.Set {
		d.named[f.Name] = true
	}
	for _, name := range ch.Remove {
		d.named[name] = true
	}
}

// own returns the fields in a list that the draft may change.
func (d *Draft) own() fieldList {
	if d.written {
		return d.Fields.(fieldList)
	}
	return collect(d.Fields)
}

func (d *Draft) replace(t Type, fields fieldList) {
	if d.Type == None {
		d.Left, d.expires = NoEnd, true
	}
	if d.Type, d.Fields, d.written = t, fields, true; len(fields) == 0 {
		d.Type = None
	}
}

// Change returns all changes as one.
func (d *Draft) Change() Change {
	ch := Change{Type: d.Type, Delete: d.deleted, Expire: d.expires, Left: d.Left, Rewrites: d.rewrites}
	switch {
	case d.Type == None && (d.deleted || !d.Restamp || d.base.Type.IsOneField()):
		return Change{Delete: d.base.Type != None || d.deleted, Rewrites: d.rewrites}
	case d.Type == None: // to remove the last member is no deletion
		ch = Change{Type: d.base.Type, Rewrites: d.rewrites}
		_, ch.Remove = difference(d.base.Fields, nil)
	case !d.written:
	case d.Type == String:
		ch.Put, ch.Value = true, d.own()[0].Value
	case d.Type != d.base.Type || d.deleted:
		ch.Set = d.own()
	case d.Restamp && d.Type != List:
		for _, name := range slices.Sorted(maps.Keys(d.named)) {
			if v, ok := d.Fields.Get(name); ok {
				ch.Set = append(ch.Set, Field{Name: name, Value: v})
			} else {
				ch.Remove = append(ch.Remove, name)
			}
		}
	default:
		ch.Set, ch.Remove = difference(d.base.Fields, d.own())
	}
	return ch
}

// Commands returns a transaction that makes the changes to the original key. Unless the key is a
// list, owners of protocol 2 can run it.
func (d *Draft) Commands(key []byte) (list [][][]byte) {
	ch := d.Change()
	switch {
	case ch.Delete && d.Type == None:
		return append(list, newCommand("DEL", key))
	case ch.Delete:
		return Copy(d.Key, key)
	case ch.Put:
		list = append(list, writeFields(String, key, d.own()))
	case d.Type != d.base.Type && d.Type != None:
		return Copy(d.Key, key)
	case d.Type == List && d.written:
		list = append(list, writeFields(List, key, d.own()), newCommand("LTRIM", key, strconv.Itoa(-d.Fields.Len()), "-1"))
	default:
		// Additions come first: a key that is empty for a moment loses its expiry.
		if len(ch.Set) > 0 {
			list = append(list, writeFields(d.Type, key, ch.Set))
		}
		if len(ch.Remove) > 0 {
			list = append(list, newCommand(removers[ch.Type], key, ch.Remove...))
		}
	}
	if ch.Expire {
		list = append(list, writeExpiry(key, ch.Left))
	}
	return list
}

// difference returns what makes other fields of the old ones.
func difference(old Fields, next fieldList) (set []Field, remove []string) {
	for name, v := range old.All() {
		for ; len(next) > 0 && next[0].Name < name; next = next[1:] {
			set = append(set, next[0])
		}
		if len(next) == 0 || next[0].Name != name {
			remove = append(remove, name)
			continue
		}
		if !bytes.Equal(v, next[0].Value) {
			set = append(set, next[0])
		}
		next = next[1:]
	}
	return append(set, next...), remove
}

// fieldList implements Fields.
type fieldList []Field

func collect(f Fields) fieldList {
	all := make(fieldList, 0, f.Len()+1)
	for name, v := range f.All() {
		all = append(all, Field{Name: name, Value: v})
	}
	return all
}

func (l fieldList) find(name string) (int, bool) {
	return slices.BinarySearchFunc(l, name, func(f Field, name string) int { return strings.Compare(f.Name, name) })
}

func (l fieldList) Get(name string) ([]byte, bool) {
	if i, ok := l.find(name); ok {
		return l[i].Value, true
	}
	return nil, false
}

func (l fieldList) Len() int { return len(l) }

func (l fieldList) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, f := range l {
			if !yield(f.Name, f.Value) {
				return
			}
		}
	}
}

// with sets fields in place.
func (l fieldList) with(set []Field) fieldList {
	var added []Field
	at := 0
	for _, f := range set {
		if i, ok := l.find(f.Name); ok {
			l[i] = f
		} else {
			added, at = append(added, f), i
		}
	}
	if l = slices.Insert(l, at, added...); len(added) > 1 {
		slices.SortFunc(l, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	}
	return l
}

// without removes fields in place.
func (l fieldList) without(names []string) fieldList {
	if len(names) == 0 {
		return l
	}
	slices.Sort(names)
	return slices.DeleteFunc(l, func(f Field) bool {
		_, found := slices.BinarySearch(names, f.Name)
		return found
	})
}
