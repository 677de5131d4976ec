package ring

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/codec"
)

// Bounds of the cluster's configuration, which is in every snapshot.
const (
	MaxEntryVersions = 10        // of one entry
	MaxEntryBytes    = 256 << 10 // of all versions of all entries
	entryOverhead    = 64        // bytes that count beside the text of an entry
)

// ErrTooManyEntries means that the cluster's configuration is full.
var ErrTooManyEntries = errors.New("the entries would take more than 256 KiB; delete some that are not needed, or move options of single machines to their files")

// Entry is one version of an entry of the cluster's configuration. The table does not
// know what the options mean.
type Entry struct {
	Kind    string
	Name    string
	Version Epoch  // when it came into the table; 0: with this change
	Written int64  // Unix seconds
	Options string // JSON; "" for an entry that was deleted
}

// Entries are the last versions of all entries, in the order in which they were written.
// The last one of a name is in force.
type Entries struct {
	List    []Entry
	Changed Epoch
}

// Find returns the version of an entry that is in force, and whether the entry exists.
func (e *Entries) Find(kind, name string) (Entry, bool) {
	for _, x := range slices.Backward(e.List) {
		if x.Kind == kind && x.Name == name {
			return x, x.Options != ""
		}
	}
	return Entry{}, false
}

// Present returns the entries in force, in the order in which they were written.
func (e *Entries) Present() (out []Entry) {
	last := e.lastPlaces()
	for i, x := range e.List {
		if x.Options != "" && last[x.key()] == i {
			out = append(out, x)
		}
	}
	return out
}

// lastPlaces returns where in List the last version of each entry is.
func (e *Entries) lastPlaces() map[[2]string]int {
	last := make(map[[2]string]int, len(e.List))
	for i := range e.List {
		last[e.List[i].key()] = i
	}
	return last
}

func (e *Entry) key() [2]string { return [2]string{e.Kind, e.Name} }

// PutEntries adds versions of entries. It drops the oldest versions that are not in force
// where there are too many.
func (d *Draft) PutEntries(list []Entry) error {
	next := Entries{List: slices.Concat(d.t.Entries.List, list), Changed: d.base.Epoch + 1}
	versions := map[[2]string]int{}
	for i, x := range slices.Backward(next.List) {
		if versions[x.key()]++; versions[x.key()] > MaxEntryVersions {
			next.List = slices.Delete(next.List, i, i+1)
		}
	}
	size := 0
	for _, x := range next.List {
		size += x.size()
	}
	last, kept := next.lastPlaces(), next.List[:0]
	for i, x := range next.List {
		if size > MaxEntryBytes && (x.Options == "" || last[x.key()] != i) {
			size -= x.size()
		} else {
			kept = append(kept, x)
		}
	}
	if next.List = kept; size > MaxEntryBytes {
		return ErrTooManyEntries
	}
	d.t.Entries, d.meta.Entries = next, &next.List
	return nil
}

func (e *Entry) size() int { return entryOverhead + len(e.Kind) + len(e.Name) + len(e.Options) }

// appliedEntries returns the list of a change as it is in the table from an epoch on.
func appliedEntries(list []Entry, at Epoch) Entries {
	list = slices.Clone(list)
	for i := range list {
		if list[i].Version == 0 {
			list[i].Version = at
		}
	}
	return Entries{list, at}
}

func appendEntries(b []byte, e *Entries) []byte {
	return appendEntryList(binary.AppendUvarint(b, uint64(e.Changed)), e.List)
}

func (r reader) entries() Entries { return Entries{Changed: r.epoch(), List: r.entryList()} }

func appendEntryList(b []byte, list []Entry) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for i := range list {
		e := &list[i]
		b = codec.AppendBytes(codec.AppendBytes(b, e.Kind), e.Name)
		b = binary.AppendVarint(binary.AppendUvarint(b, uint64(e.Version)), e.Written)
		b = codec.AppendBytes(b, e.Options)
	}
	return b
}

func (r reader) entryList() (list []Entry) {
	for range r.Count(5) {
		list = append(list, Entry{Kind: r.text(), Name: r.text(), Version: r.epoch(), Written: r.Varint(), Options: r.text()})
	}
	return list
}
