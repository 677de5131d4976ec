package session

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/ring"
)

// A slot's sessions are divided by the hash of their ids: into Buckets, and each of these into 32 parts. Two copies that
// differ compare only those with different checksums. An unsharded database is one slot, so work that concerns a whole
// slot takes a few parts in each step.
const (
	Buckets        = 32
	partsPerBucket = 32
	SlotParts      = Buckets * partsPerBucket
)

// Part is the number of a part. Those of one bucket follow each other.
type Part uint16

// PartOf returns the part of an id.
func PartOf(id ID) Part {
	hash := xxhash.Sum64String(string(id))
	return Part(hash%Buckets*partsPerBucket + hash/Buckets%partsPerBucket)
}

// Bucket returns the bucket of an id.
func Bucket(id ID) int { return int(PartOf(id) / partsPerBucket) }

// Span is the parts From up to, but excluding, To.
type Span struct{ From, To Part }

// WholeSlot returns the span of all parts.
func WholeSlot() Span { return Span{0, SlotParts} }

// Has reports whether a part is in the span.
func (s Span) Has(p Part) bool { return s.From <= p && p < s.To }

// PartSet is a set of parts, with one word for each bucket.
type PartSet [Buckets]uint32

// Add adds a part.
func (s *PartSet) Add(p Part) { s[p/partsPerBucket] |= 1 << (p % partsPerBucket) }

// PartsOfBuckets returns all parts of the buckets that have a bit in a mask.
func PartsOfBuckets(mask uint32) (s PartSet) {
	for i := range s {
		s[i] = mask >> i & 1 * math.MaxUint32
	}
	return s
}

// Buckets is the inverse of PartsOfBuckets. It reports false if the set has only some parts of a bucket.
func (s *PartSet) Buckets() (mask uint32, ok bool) {
	for i, word := range s {
		mask |= word & 1 << i
	}
	return mask, PartsOfBuckets(mask) == *s
}

// Has reports whether a part is in the set.
func (s *PartSet) Has(p Part) bool { return s[p/partsPerBucket]&(1<<(p%partsPerBucket)) != 0 }

// IsEmpty reports whether the set has no part.
func (s *PartSet) IsEmpty() bool { return *s == PartSet{} }

// LargeSlot is the number of records from which a slot keeps its parts apart. It stops at a quarter of that.
const LargeSlot = 4096

// partTable has the sessions of one part of a large slot.
type partTable struct {
	byID index
	sum  uint64
}

// indexOf returns the index that has the id, if the slot has it.
func (s *slotTable) indexOf(id ID) *index {
	if s.parts == nil {
		return &s.byID
	}
	return &s.parts[PartOf(id)].byID
}

// divide splits the index of a slot that has become large, or joins those of one that has become small.
func (s *slotTable) divide(rows *rows) {
	switch {
	case s.parts == nil && s.count >= LargeSlot:
		s.parts = new([SlotParts]partTable)
		for c := range s.byID.all {
			e := rows.at(c.row)
			s.parts[e.part].byID.add(c.hash, c.row)
			s.parts[e.part].sum += e.Sum()
		}
		s.byID = index{}
	case s.parts != nil && s.count < LargeSlot/4:
		for p := range s.parts {
			for c := range s.parts[p].byID.all {
				s.byID.add(c.hash, c.row)
			}
		}
		s.parts = nil
	}
}

// NextSpan returns the parts from one on that have about so many records together. It has at least one part, and
// reaches the end if the whole slot has no more records.
func (t *Table) NextSpan(h ring.Slot, from Part, records int) Span {
	parts := max(1, int64(records)*SlotParts/int64(max(1, t.Count(h))))
	return Span{from, Part(min(int64(from)+parts, SlotParts))}
}

// InParts yields a slot's records in some parts, in an order that differs between processes. Meanwhile none
// may be added or removed.
func (t *Table) InParts(h ring.Slot, has func(Part) bool) iter.Seq[*Entry] {
	s := &t.slots[h]
	return func(yield func(*Entry) bool) {
		for c := range s.byID.all {
			if e := t.rows.at(c.row); has(e.part) && !yield(e) {
				return
			}
		}
		for p := Part(0); s.parts != nil && p < SlotParts; p++ {
			if !has(p) {
				continue
			}
			for c := range s.parts[p].byID.all {
				if !yield(t.rows.at(c.row)) {
					return
				}
			}
		}
	}
}

// InSlot is InParts for all parts. It is several times as fast as Each, which waits for one entry after the other.
func (t *Table) InSlot(h ring.Slot) iter.Seq[*Entry] { return t.InParts(h, WholeSlot().Has) }

// ByUse returns some entries in a repeatable order, the least recently used first.
func ByUse(entries iter.Seq[*Entry]) []*Entry {
	return slices.SortedFunc(entries, func(a, b *Entry) int {
		if a.Used != b.Used {
			return cmp.Compare(a.Used, b.Used)
		}
		return cmp.Compare(a.ID, b.ID)
	})
}

// Preload brings the ids and values of some entries into the CPU's cache. Its reads do not depend on each other, so
// the CPU waits for many at once. A loop that does more with each entry waits for one after the other.
//
//go:noinline
func Preload(entries []*Entry) (sum byte) {
	const cacheLine, most = 64, 512
	for _, e := range entries {
		sum += e.ID[0] + byte(e.logged)
		for at := 0; at < min(len(e.value), most); at += cacheLine {
			sum += e.value[at]
		}
	}
	return sum
}

// PartSums returns the checksums of some parts of a slot.
func (t *Table) PartSums(h ring.Slot, span Span) []uint64 {
	sums := make([]uint64, span.To-span.From)
	if parts := t.slots[h].parts; parts != nil {
		for i := range sums {
			sums[i] = parts[int(span.From)+i].sum
		}
		return sums
	}
	for e := range t.InParts(h, span.Has) {
		sums[e.part-span.From] += e.Sum()
	}
	return sums
}
