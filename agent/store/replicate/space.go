package replicate

import (
	"errors"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// space shows one run of a batch the keys as they are at its beginning, and notes what it has seen.
// It implements keyvalue.Space.
type space struct {
	s     *replica.State
	batch *batch
	at    replica.Time
	away  bool         // see replica.State.IsAway
	read  func(func()) // runs a function that reads s

	seen    []sight
	scanned bool
}

// sight is what a batch has seen of a key. Of a missing one it has only the id.
type sight struct {
	id       session.ID
	version  session.Version
	deadline int64
}

var errAbandoned = errors.New("the batch was given up")

// look returns a key's entry if it lived at the batch's beginning.
func (p *space) look(id session.ID) (*session.Entry, sight) {
	e := p.s.Records.Get(p.batch.op.slot, id)
	if e == nil || !p.lives(e) {
		return nil, sight{id: id}
	}
	return e, sight{id, e.Rec.Version(), e.Deadline}
}

func (p *space) lives(e *session.Entry) bool {
	return !e.Rec.Dead && !e.IsExpired(p.at.Mono) && (p.s.IsOpen(e.Slot()) || p.s.Counts(e))
}

// Open implements keyvalue.Space.
func (p *space) Open(name string) (keyvalue.Key, error) {
	id := p.batch.op.req.ID.Sibling(name)
	switch {
	case !id.SharesSlot(p.batch.op.req.ID):
		return keyvalue.Key{}, keyvalue.ErrOtherSlot
	case len(p.seen) == keyvalue.MaxKeys:
		return keyvalue.Key{}, keyvalue.ErrTooManyKeys
	}
	key, err := session.AsKey(nil, 0), errAbandoned
	p.read(func() {
		e, seen := p.look(id)
		if p.seen = append(p.seen, seen); e != nil {
			key = session.AsKey(e.Rec, time.Duration(e.Deadline-p.at.Mono))
		}
		if !p.batch.done {
			err = nil
		}
	})
	key.Restamp = p.away
	return key, err
}

// Scan implements keyvalue.Space. Its cursors are those of SCAN outside a script.
func (p *space) Scan(cursor uint64) (names []string, next uint64, err error) {
	if !p.batch.op.req.ID.IsUnsharded() {
		return nil, 0, keyvalue.ErrSharded
	}
	h := p.batch.op.slot
	from, end := max(session.PositionAt(cursor), session.PositionOf(h, 0)), session.PositionOf(h+1, 0)
	to := from + 1
	p.read(func() {
		if p.scanned = true; p.s.Records.Count(h) <= fewKeys {
			to = end
		}
		p.s.Records.EachBetween(h, from, to, func(e *session.Entry) {
			if id := e.Rec.ID; id.IsUnsharded() && id.Pool() == p.batch.pool && p.lives(e) {
				_, name, _ := id.Key()
				names = append(names, name)
			}
		})
	})
	if slices.Sort(names); to < end {
		next = to.Cursor()
	}
	return names, next, nil
}

// fewKeys are scanned in one page.
const fewKeys = 1024

// hasChanged reports whether the run would see something else now.
func (p *space) hasChanged() bool {
	return p.away != p.s.IsAway() || slices.ContainsFunc(p.seen, func(before sight) bool {
		_, now := p.look(before.id)
		return now != before
	})
}
