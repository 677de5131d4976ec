package ring

import (
	"iter"

	"github.com/rondel-project/rondel/agent/internal/codec"
)

// SlotSet is a set of slots.
type SlotSet [Slots / 8]byte

// Add adds a slot.
func (s *SlotSet) Add(h Slot) { s[h/8] |= 1 << (h % 8) }

// Has reports whether the set contains a slot.
func (s *SlotSet) Has(h Slot) bool { return s[h/8]&(1<<(h%8)) != 0 }

// All returns the slots in ascending order.
func (s *SlotSet) All() iter.Seq[Slot] {
	return func(yield func(Slot) bool) {
		for h := range Slot(Slots) {
			if s.Has(h) && !yield(h) {
				return
			}
		}
	}
}

// setMask has a bit for each byte of a SlotSet.
type setMask [len(SlotSet{}) / 8]byte

// AppendSlotSet appends the bytes of a set that are not zero, after a mask that says which these are. So the few slots
// of a member in a large cluster take little room.
func AppendSlotSet(b []byte, s *SlotSet) []byte {
	mask := len(b)
	b = append(b, make([]byte, len(setMask{}))...)
	for i, bits := range s {
		if bits != 0 {
			b[mask+i/8] |= 1 << (i % 8)
			b = append(b, bits)
		}
	}
	return b
}

// ReadSlotSet reads what AppendSlotSet has written.
func ReadSlotSet(r *codec.Reader) (s SlotSet) {
	var mask setMask
	copy(mask[:], r.Fixed(len(mask)))
	for i := range s {
		if mask[i/8]&(1<<(i%8)) != 0 {
			s[i] = r.Byte()
		}
	}
	return s
}
