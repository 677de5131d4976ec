package session

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondel-project/rondel/agent/ring"
)

// While a member is away, FLUSHDB must also delete the keys that only another side holds. So it deletes one
// more key in each slot, whose tombstone is replicated, merged and settled like any other. Wherever that
// tombstone is, the keys of its database that have not seen it count as expired (S3).

const flushPrefix = "\x00flushdb:"

// flushKeys has a key in each slot.
var flushKeys = sync.OnceValue(func() *[ring.Slots]string {
	keys := new([ring.Slots]string)
	for i, left := 0, ring.Slots; left > 0; i++ {
		key := flushPrefix + strconv.Itoa(i)
		if h, _ := KeyID(0, []byte(key)).Slot(); keys[h] == "" {
			keys[h], left = key, left-1
		}
	}
	return keys
})

// FlushID returns the key whose deletion deletes all keys of a database in a slot.
func FlushID(db int, h ring.Slot) ID { return KeyID(db, []byte(flushKeys()[h])) }

// IsFlush reports whether the record is the tombstone of a FlushID.
func (r *Record) IsFlush() bool {
	if !r.Dead || r.Origin != Deletion || !strings.Contains(string(r.ID), flushPrefix) {
		return false
	}
	db, _, _ := r.ID.Key()
	h, _ := r.ID.Slot()
	return db < Databases && r.ID == FlushID(db, h)
}

// precedes reports whether a key has not seen the flush with this stamp. Zero is no flush.
func (r *Record) precedes(flush uint64) bool {
	return r.Deleted < flush || r.Origin == Blind && flush != 0
}

// afterFlush returns a tombstone without what a flush has deleted. It wins over all that precedes the flush.
func (r *Record) afterFlush(flush uint64) *Record {
	if r == nil || !r.Dead || !r.precedes(flush) {
		return r
	}
	next := &Record{ID: r.ID, Gen: r.Gen, Ver: r.Ver, Dead: true, Origin: Deletion, Deleted: flush}
	next.setOps(slices.Clip(r.Ops))
	return next
}

// Flushed returns the stamp of the flush that a slot has for the database of a key, or zero.
func (t *Table) Flushed(h ring.Slot, id ID) uint64 {
	s := &t.slots[h]
	if !s.hasFlush {
		return 0
	}
	return s.pool(id.Pool()).flushed()
}

func (p *poolTable) flushed() uint64 {
	if e := p.flush; e != nil && !e.removed && e.Rec.IsFlush() {
		return e.Rec.Deleted
	}
	return 0
}

// followFlush is called for each new record. It ends the keys that a flush has deleted.
func (t *Table) followFlush(e *Entry) {
	s := &t.slots[e.slot]
	p := s.pool(e.pool)
	if e.flushed = !e.Rec.Dead && e.Rec.precedes(p.flushed()); !e.Rec.IsFlush() {
		return
	}
	p.flush, s.hasFlush = e, true
	p.each(func(key *Entry) bool {
		key.flushed = key.Rec.precedes(e.Rec.Deleted)
		t.schedule(key)
		return true
	})
}
