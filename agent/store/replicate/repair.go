package replicate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/catchup"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/transfer"
	"github.com/rondel-project/rondel/agent/store/session"
)

// changes collects the sessions that change while copies are compared. These may differ; all
// others must be equal at all copies.
type changes struct {
	slots [ring.Slots]*comparison // under way
}

type comparison struct {
	tag     uint64 // of the Compare
	left    int    // listings that have not come
	changed map[session.ID]bool
}

// maxChanged bounds the changes during one comparison. With more it is given up.
const maxChanged = 4096

// Add must be called when the session's record changes, here or at a copy.
func (c *changes) Add(h ring.Slot, id session.ID) {
	switch x := c.slots[h]; {
	case x == nil:
	case len(x.changed) >= maxChanged:
		c.slots[h] = nil
	default:
		x.changed[id] = true
	}
}

// repairs compare the copies of open slots now and then, and repair what differs (E5).
type repairs struct {
	*base
	changes   *changes
	writes    *writes
	transfers *transfer.Transfers
	catchUps  *catchup.CatchUps
	next      [ring.Slots]int64        // when the slot is compared
	nextPart  [ring.Slots]session.Part // from which on, if it is large
}

// schedule sets when the slot's copies are compared next: after Params.Repair, changed by
// up to a third in either direction. All slots of one second are compared together, so that
// an idle member wakes up less often.
func (r *repairs) schedule(h ring.Slot) {
	after := int64(float64(r.Params.Repair) * (2 + 2*r.Rand().Float64()) / 3)
	r.next[h] = (r.Now().Mono + after) / 1e9 * 1e9
}

// cancel ends a comparison.
func (r *repairs) cancel(h ring.Slot) { r.changes.slots[h] = nil }

// tick compares the slot's copies if it is time: those in sync, and a learner that has
// been sent everything.
func (r *repairs) tick(h ring.Slot) {
	if r.next[h] > r.Now().Mono {
		return
	}
	r.schedule(h)
	r.changes.slots[h] = nil
	if r.IsAlone() {
		return
	}
	to := slices.Clone(r.Table().Slots[h].InSync)
	if u := r.catchUps.Learner(h); u != nil && r.catchUps.IsComplete(u) {
		to = append(to, u.To)
	}
	if len(to) == 1 {
		return
	}
	tag := r.NextSeq()
	r.changes.slots[h] = &comparison{tag: tag, left: len(to) - 1, changed: map[session.ID]bool{}}
	for id := range r.writes.slots[h] {
		r.changes.Add(h, id)
	}
	r.transfers.EachMissed(h, func(_ member.Number, id session.ID) { r.changes.Add(h, id) })
	span := r.NextSpan(h, r.nextPart[h])
	r.nextPart[h] = span.To % session.SlotParts
	compare := r.Compare(h, span, message.ForRepair, tag)
	for _, x := range to {
		r.SendBulk(x, compare)
	}
}

// onListing repairs what differs at a copy.
func (r *repairs) onListing(from ring.Incarnation, m *message.Listing) {
	h := m.Slot
	c := r.changes.slots[h]
	if c == nil || m.Tag != c.tag {
		return
	}
	if c.left--; c.left == 0 {
		defer r.cancel(h)
		if r.nextPart[h] != 0 {
			r.next[h] = r.Now().Mono
		}
	}
	inSync := r.Table().Slots[h].InSyncHas(from)
	learner := r.catchUps.Learner(h)
	if !inSync && (learner == nil || learner.To != from || !r.catchUps.IsComplete(learner)) || m.Differing.IsEmpty() || !r.IsOpen(h) {
		return
	}
	hasChanged := func(id session.ID) bool { return c.changed[id] || r.writes.slots[h][id] != nil }
	var divergence uint64
	discard := &message.Discard{SlotEpoch: m.SlotEpoch}
	fetch := &message.Fetch{SlotEpoch: m.SlotEpoch, Tag: handoffTag}
	for _, x := range m.Items {
		e := r.Records.Get(h, x.ID)
		switch {
		case hasChanged(x.ID):
		case e == nil && x.Dead && !x.Hinted:
			discard.Items = append(discard.Items, x) // the owner has removed the tombstone
		case e == nil || x.Version.Compare(e.Version()) > 0:
			if !isExpectedDivergence(e, x) {
				divergence++
			}
			if !x.Hinted {
				discard.Items = append(discard.Items, x)
			} else if len(fetch.IDs) < maxFetch {
				fetch.IDs = append(fetch.IDs, x.ID)
			}
		}
	}
	theirs := m.ByID()
	for _, e := range session.ByUse(r.Records.InParts(h, m.Differing.Has)) {
		x := theirs[e.ID]
		if hasChanged(e.ID) || x.Shows(e) {
			continue
		}
		if !e.Dead && x.Version.Compare(e.Version()) <= 0 && !isExpectedDivergence(e, x) {
			divergence++
		}
		if inSync {
			r.transfers.AddMissed(h, from, e.ID)
		} else {
			learner.Add(e.ID, e)
		}
	}
	if inSync {
		r.stats.Divergence += divergence
	}
	if len(discard.Items) > 0 {
		r.SendBulk(from, discard)
	}
	if len(fetch.IDs) > 0 {
		r.SendBulk(from, fetch)
	}
}

// maxFetch bounds the records that one comparison fetches from a copy.
const maxFetch = 64

// isExpectedDivergence reports whether two copies may differ since members served the
// session without each other, and the hand-off to the owner is not complete (S6).
func isExpectedDivergence(e *session.Entry, x message.Item) bool {
	return x.Hinted || x.Version.Gen.Detach > 0 || e != nil && (e.Hinted || e.Gen.Detach > 0)
}
