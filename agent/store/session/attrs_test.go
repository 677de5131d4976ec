package session

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// checkAttrs compares what Attrs keeps up to date with what its list says.
func checkAttrs(t interface{ Fatalf(string, ...any) }, s Attrs) {
	var want attrTotals
	var removed []*Attr
	for a := range s.All {
		want.count++
		want.sum += a.sum
		if a.Dead {
			removed = append(removed, a)
		} else {
			want.size += a.size()
		}
		if s.get(a.Name) != a {
			t.Fatalf("%q is listed and not found", a.Name)
		}
	}
	for _, o := range []keyvalue.Order{keyvalue.ByName, keyvalue.ByScore, keyvalue.ByHash} {
		checkOrder(t, s, o)
	}
	if s.totals() != want || !slices.Equal(s.removed(), removed) {
		t.Fatalf("totals %v and %d removed, want %v and %d", s.totals(), len(s.removed()), want, len(removed))
	}
}

// checkOrder compares a tree with a sorted list.
func checkOrder(t interface{ Fatalf(string, ...any) }, s Attrs, o keyvalue.Order) {
	var want []keyvalue.Item
	for a := range s.Listed {
		want = append(want, keyvalue.Item{Key: o.Key(a.Name, a.Value), Name: a.Name, Value: a.Value})
	}
	slices.SortFunc(want, func(a, b keyvalue.Item) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Name, b.Name)) })
	f, skip := (*fields)(&s), len(want)/3
	if skip > 0 && (f.Index(o, want[skip].Key, want[skip].Name) != skip || f.Index(o, want[skip].Key, want[skip].Name+"\x00") != skip+1) {
		t.Fatalf("order %d: item %d of %d has another index", o, skip, len(want))
	}
	for _, backward := range []bool{false, true} {
		same := func(a, b keyvalue.Item) bool {
			return a.Key == b.Key && a.Name == b.Name && bytes.Equal(a.Value, b.Value)
		}
		if got := slices.Collect(f.Range(o, skip, backward)); !slices.EqualFunc(got, want[skip:], same) {
			t.Fatalf("order %d, backward %v: %d items, want %d", o, backward, len(got), len(want)-skip)
		}
		slices.Reverse(want)
	}
}

func TestAttrs_againstAMap(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for _, names := range []int{1, 3, 200, 9000} {
		var s Attrs
		want := map[string]*Attr{}
		for range 60 {
			keepRemoved, dead := rng.IntN(4) == 0, []float64{0, 0, 0.5, 1}[rng.IntN(4)]
			var set []*Attr
			for i, step := rng.IntN(names)*rng.IntN(2), 1+rng.IntN(names)*rng.IntN(2); i < names; i += step {
				a := NewAttr(fmt.Sprintf("%04d", i), fmt.Append(nil, rng.IntN(40)-20), "", rng.Float64() < dead, Stamp{HLC: rng.Uint64()})
				if set, want[a.Name] = append(set, a), a; a.Dead && !keepRemoved {
					delete(want, a.Name)
				}
			}
			old, before := s, slices.Clone(s.List())
			s = s.with(set, keepRemoved).indexed(keyvalue.SortedSet)
			list := slices.Collect(maps.Values(want))
			sortAttrs(list)
			if !slices.Equal(s.List(), list) || !slices.Equal(old.List(), before) || s.get("") != nil || s.get("0000x") != nil {
				t.Fatalf("%d attributes, want %d; the version before has %d of %d", s.Len(), len(list), old.Len(), len(before))
			}
			checkAttrs(t, s)
		}
	}
}

// Small writes pile up in the index for scans, and each version has its own state whenever it is scanned.
func TestAttrs_scannedNowAndThen(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(3, 4))
	var s Attrs
	var versions []Attrs
	for i := range 6000 {
		a := NewAttr(fmt.Sprint(rng.IntN(1000)), make([]byte, rng.IntN(500)), "", rng.IntN(4) == 0, Stamp{})
		if s = s.with([]*Attr{a}, i%2 == 0).indexed(keyvalue.Hash); rng.IntN(200) == 0 {
			versions = append(versions, s)
		}
		if x := s.many; x != nil && x.byHash != nil && (x.byHash.count > maxHashEdits || x.byHash.bytes > maxHashBytes) {
			t.Fatalf("%d edits wait, and keep %d bytes", x.byHash.count, x.byHash.bytes)
		}
		if rng.IntN(700) == 0 {
			checkOrder(t, s, keyvalue.ByHash)
		}
	}
	for _, v := range versions {
		checkOrder(t, v, keyvalue.ByHash)
	}
}

// Adding and removing members, also in a transaction, neither copies the set nor sends it to replicas.
func TestLargeSet_writesCostWhatTheyTouch(t *testing.T) {
	const members, writes = 50_000, 1000
	var all []*Attr
	for i := range members {
		all = append(all, NewAttr(fmt.Sprintf("%05d", i), nil, "", false, Stamp{}))
	}
	owner := &Record{Header: Header{ID: "key:0:s", TTL: time.Hour}, extras: &extras{Labels: Labels{Type: "set"}}, Attrs: NewAttrs(all...)}
	replica := owner
	env := Env{MaxSize: 1 << 20, KeepRemoved: true, KeepRemovedFor: time.Hour, Left: time.Hour}
	env.Run = func(_ keyvalue.Key, args [][]byte, _ time.Time, out []byte) ([]byte, keyvalue.Change) {
		if string(args[0]) == "SREM" {
			return out, keyvalue.Change{Remove: []string{string(args[1])}}
		}
		return out, keyvalue.Change{Type: "set", Set: []keyvalue.Field{{Name: string(args[1])}}}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range writes {
		env.Wall += (5 * time.Minute).Milliseconds()
		env.Stamp.HLC = uint64(env.Wall) << 16
		name := all[i*37].Name
		c, _ := Apply(owner, &Request{Kind: Run, ID: owner.ID, Commands: [][][]byte{{[]byte("SADD"), []byte(name + "x")}, {[]byte("SREM"), []byte(name)}}}, env)
		var err error
		replica, err = (&Update{Base: owner.Version(), Next: c.Next.Version(), Set: c.Set}).ApplyTo(replica, true, 0)
		if owner = c.Next; err != nil || c.Full || replica.Sum() != owner.Sum() || owner.Attrs.Len() > members+maxRemovedAttrs {
			t.Fatalf("write %d: full %t, %d attributes, %d at the replica: %v", i, c.Full, owner.Attrs.Len(), replica.Attrs.Len(), err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / writes; each > members {
		t.Errorf("a write allocates %d bytes", each)
	}
}

// These are size classes of Go's allocator: one more field costs every key 16 or 32 bytes.
func TestRecord_staysCompact(t *testing.T) {
	if idle, written := unsafe.Sizeof(single{}), unsafe.Sizeof(small{}); idle > 224 || written > 288 {
		t.Errorf("%d bytes, and %d with an operation", idle, written)
	}
}
