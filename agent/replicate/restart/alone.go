package restart

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// BeginAlone has a restarted process serve all slots by itself, in serve mode, since no leader adds it
// to the table (S7). Other members ignore it until then.
func (r *Restart) BeginAlone() {
	me := r.Table.ByID(r.ID)
	if me == nil || me.Witness || r.Refuse || r.named || r.Alone {
		return
	}
	r.Self = ring.Incarnation{Num: me.Num, Boot: r.Boot}
	r.Alone, r.Suspect, r.Isolated, r.Detached.On = true, false, true, true
	r.Detached.Count++
	if !r.extended {
		r.extended = true
		r.extendDeadlines()
	}
}

// extendDeadlines allows for uses that only absent members know of, as a new owner does (E3).
func (r *Restart) extendDeadlines() {
	for h := range ring.Slot(ring.Slots) {
		r.Records.EachLiving(h, func(e *session.Entry) bool {
			r.ExtendDeadline(e)
			return true
		})
	}
}

// EndAlone ends that. Sessions that were created meanwhile cannot have been deleted elsewhere, and
// a tombstone revives nothing, so both are handed off however old they are.
func (r *Restart) EndAlone() {
	if !r.Alone {
		return
	}
	r.Alone = false
	for i := range r.Hints {
		if x := &r.Hints[i]; x.Born >= r.Started.Mono || !x.Removed() && x.Rec.Dead {
			x.Since = r.Now.Mono
		}
	}
}

// Tick frees the hints of removed records, which no hand-off does while this member is alone.
func (r *Restart) Tick() {
	if r.Alone && r.Now.Since(r.prunedAt) > time.Minute {
		r.prunedAt = r.Now.Mono
		r.Hints = slices.DeleteFunc(r.Hints, func(x replica.Hint) bool { return x.Removed() })
	}
}

// Knows reports whether a member that is alone or stands in may answer for a session from what it
// holds, which may be nothing. Otherwise an absent member probably has a newer record.
func (r *Restart) Knows(h ring.Slot, id session.ID) bool {
	e := r.Records.Get(h, id)
	if e != nil && e.Hinted || e == nil && r.isNew(h, id) {
		return true
	}
	return r.Alone && r.knowsAlone(h, e != nil, id.Named())
}

// AwaitedSlots counts the slots in which a new key waits for an absent member, which may hold it.
func (r *Restart) AwaitedSlots() (n int) {
	for h := range ring.Slot(ring.Slots) {
		if r.Alone && !r.knowsAlone(h, false, true) || !r.Alone && r.Table.Stalled(h) {
			n++
		}
	}
	return n
}

func (r *Restart) knowsAlone(h ring.Slot, held, named bool) bool {
	me := r.Table.Member(r.Self.Num)
	current := r.Table.Slots[h].InSyncHas(me.Incarnation()) && !r.found.Lacks.Has(h) && !r.found.Outdated
	switch {
	case held:
		return current
	case current && (!r.found.Crashed || me.IsContinuedBy(r.Journal.Store())):
		return true
	case r.found.Crashed && named: // a name does not show its age, and new visitors read theirs first
		return true
	}
	// The slot restarts empty when a leader would decide so (L4).
	s, waited := &r.Table.Settings, r.Now.Since(r.Started.Mono)
	return s.StallTimeout > 0 && waited >= s.StallTimeout && (r.found.Crashed || waited >= s.ReapAfter)
}

// isNew reports whether an id was issued after this process had started and the slot's holders were gone.
func (r *Restart) isNew(h ring.Slot, id session.ID) bool {
	since := r.Started.Wall - 1000 // ids carry whole seconds
	if !r.Alone {
		// This rule trusts clocks, so it applies only while new sessions have no other slot to go to.
		for other := range ring.Slot(ring.Slots) {
			if r.Table.Slots[other].Epoch != 0 && !r.Table.Stalled(other) {
				return false
			}
		}
		for _, x := range r.Table.Slots[h].InSync {
			if r.Detached.Alive[x] {
				return false
			}
			since = max(since, r.Peer(x.Num).AliveUntil)
		}
	}
	parts, err := r.Keys.ParseAny(string(id))
	return err == nil && !parts.Named && !parts.Own && parts.Issued.UnixMilli() > since
}
