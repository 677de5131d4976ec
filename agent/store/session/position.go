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

// Cursor returns the position as SCAN shows it. The slot is in the low bits.
func (p Position) Cursor() uint64 { return uint64(p%Buckets)*ring.Slots + uint64(p.Slot()) }

// PositionAt is the inverse of Cursor.
func PositionAt(cursor uint64) Position {
	return PositionOf(ring.Slot(cursor%ring.Slots), int(cursor/ring.Slots%Buckets))
}

// SpanIn returns the parts of a slot that lie from start up to but excluding end.
func SpanIn(h ring.Slot, start, end Position) Span {
	first := PositionOf(h, 0)
	part := func(p Position) Part { return Part(min(max(p, first)-first, Buckets) * partsPerBucket) }
	return Span{part(start), part(end)}
}

// Position returns where a scan of an unsharded database goes on, or 0 after its last part. Such a database
// has one slot, so its positions count parts.
func (p Part) Position() Position { return Position(p % SlotParts) }

// PartAt is the inverse of Part.Position.
func PartAt(p Position) Part { return Part(p % SlotParts) }
