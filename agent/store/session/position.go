package session

import "github.com/rondel-project/rondel/agent/ring"

// Position numbers the parts of all slots in order. It is the same at every member, so a scan
// can continue at any.
type Position uint32

// Positions is the position after the last.
const Positions Position = ring.Slots * SlotParts

// PositionOf returns the position of a slot's part.
func PositionOf(h ring.Slot, p Part) Position { return Position(h)*SlotParts + Position(p) }

// Slot returns the slot that the position is in.
func (p Position) Slot() ring.Slot { return ring.Slot(p / SlotParts) }

// Cursor returns the position as SCAN shows it: from the low bits up its slot, its bucket, and its part in the
// bucket. Clients take a cursor from one agent to another, so all releases that can run together need this layout.
func (p Position) Cursor() uint64 {
	bucket, part := uint64(p%SlotParts/partsPerBucket), uint64(p%partsPerBucket)
	return (part*Buckets+bucket)*ring.Slots + uint64(p.Slot())
}

// PositionAt is the inverse of Cursor.
func PositionAt(cursor uint64) Position {
	bucket, part := cursor/ring.Slots%Buckets, cursor/ring.Slots/Buckets%partsPerBucket
	return PositionOf(ring.Slot(cursor%ring.Slots), Part(bucket*partsPerBucket+part))
}

// PartsPerBucket is how many positions a bucket has.
const PartsPerBucket Position = partsPerBucket

// SpanIn returns the parts of a slot that lie from start up to but excluding end.
func SpanIn(h ring.Slot, start, end Position) Span {
	first := PositionOf(h, 0)
	part := func(p Position) Part { return Part(min(max(p, first)-first, SlotParts)) }
	return Span{part(start), part(end)}
}

// Position returns where a scan of an unsharded database goes on, or 0 after its last part. Such a database
// has one slot. Each of its parts takes the position of a bucket.
func (p Part) Position() Position { return Position(p%SlotParts) * partsPerBucket }

// PartAt is the inverse of Part.Position.
func PartAt(p Position) Part { return Part(p / partsPerBucket % SlotParts) }
