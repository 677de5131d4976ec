package session

import "github.com/rondel-project/rondel/agent/ring"

// Position numbers the buckets of all slots in order. It is the same at every member, so a scan
// can continue at any.
type Position uint32

// Positions is the position after the last.
const Positions Position = ring.Slots * Buckets

// PositionOf returns the position of a slot's bucket.
func PositionOf(h ring.Slot, bucket int) Position { return Position(h)*Buckets + Position(bucket) }

// Slot returns the slot that the position is in.
func (p Position) Slot() ring.Slot { return ring.Slot(p / Buckets) }

// Cursor returns the position as SCAN shows it. The slot is in the low bits, which agents of
// Protocol2 read.
func (p Position) Cursor() uint64 { return uint64(p%Buckets)*ring.Slots + uint64(p.Slot()) }

// PositionAt is the inverse of Cursor.
func PositionAt(cursor uint64) Position {
	return PositionOf(ring.Slot(cursor%ring.Slots), int(cursor/ring.Slots%Buckets))
}

// EachBetween calls f, in no order, for a slot's records from start up to but excluding end.
func (t *Table) EachBetween(h ring.Slot, start, end Position, f func(*Entry)) {
	for _, c := range t.slots[h].byID.cells {
		if c.e == nil {
			continue
		}
		if p := PositionOf(h, int(c.e.bucket)); start <= p && p < end {
			f(c.e)
		}
	}
}
