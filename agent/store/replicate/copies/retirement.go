package copies

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Retirement removes records that this member must not hold any more: of slots that it
// is no copy of, and records from before a long absence.
type Retirement struct {
	*Copies
	requestedAt int64
	// activeAt is when this member took part in the cluster last: when it asked for a
	// lease that it got, or wrote the log that it has loaded. Nil: not yet.
	activeAt *int64
}

// NewRetirement returns the retirement of records that c holds.
func NewRetirement(c *Copies) *Retirement { return &Retirement{Copies: c} }

// Tick asks the owners of slots that this member is no copy of whether it may remove
// their records (E6).
func (r *Retirement) Tick() {
	if r.Now().Since(r.requestedAt) < 4*r.Params.Resend || r.Self().Num == 0 || r.IsAlone() {
		return
	}
	r.requestedAt = r.Now().Mono
	requests := map[member.Number][]message.SlotEpoch{}
	for h := range ring.Slot(ring.Slots) {
		s := &r.Table().Slots[h]
		if r.Records.Count(h) > 0 && !s.InSyncHas(r.Self()) && !slices.Contains(s.Learners, r.Self()) && !slices.Contains(r.Table().Want(h), r.Self().Num) {
			requests[s.Owner] = append(requests[s.Owner], r.At(h))
		}
	}
	for _, num := range replica.SortedKeys(requests) {
		r.SendBulk(r.Incarnation(num), &message.DropRequest{Slots: requests[num]})
	}
}

// OnDropRequest permits to remove the records of slots whose wanted copies are all in
// sync.
func (r *Retirement) OnDropRequest(from ring.Incarnation, m *message.DropRequest) {
	permit := &message.DropPermit{}
	for _, at := range m.Slots {
		if !r.IsCurrent(at) || !r.IsOpen(at.Slot) {
			continue
		}
		s := &r.Table().Slots[at.Slot]
		if !slices.ContainsFunc(r.Table().Want(at.Slot), func(num member.Number) bool {
			_, ok := s.InSyncBoot(num)
			return !ok
		}) {
			permit.Slots = append(permit.Slots, at)
		}
	}
	if len(permit.Slots) > 0 {
		r.SendBulk(from, permit)
	}
}

// OnDropPermit removes the records that the owner does not need here any more.
func (r *Retirement) OnDropPermit(from ring.Incarnation, m *message.DropPermit) {
	left := r.Params.StepRecords
	for _, at := range m.Slots {
		if !r.IsCurrent(at) {
			continue
		}
		s := &r.Table().Slots[at.Slot]
		if s.Owner != from.Num || s.InSyncHas(r.Self()) || slices.Contains(s.Learners, r.Self()) {
			continue
		}
		r.Records.Each(at.Slot, func(e *session.Entry) bool {
			if !e.Hinted {
				r.Remove(e)
				left--
			}
			return left > 0
		})
		if left == 0 { // the next tick asks for the rest
			r.requestedAt = 0
			r.TickSoon()
			return
		}
	}
}

// SetActive sets when this member last took part in the cluster.
func (r *Retirement) SetActive(at int64) { r.activeAt = &at }

// ObeyDiscards removes old records after a long absence (E2): sessions that were deleted
// meanwhile would come back. The table says so by a higher count. This member also
// measures its absence by its own clock, since the leaders may have changed.
func (r *Retirement) ObeyDiscards(count uint32, old *ring.Table) {
	switch {
	case count > r.Discards():
		r.SetDiscards(count)
		r.removeOld(func(ring.Slot) bool { return true })
	case r.activeAt != nil && r.Now().Since(*r.activeAt) > r.Params.Away:
		// If it may be a learner that is catching up, the owner relies on what it has
		// listed.
		r.removeOld(func(h ring.Slot) bool {
			return r.listedAt[h] <= *r.activeAt && !slices.Contains(old.Slots[h].Learners, r.Self())
		})
	}
}

// removeOld removes the records of the slots for which remove says so. It keeps those
// that no other member may have: copies in sync, of slots that waited for this member,
// and records that still wait for their hand-off.
func (r *Retirement) removeOld(remove func(ring.Slot) bool) {
	kept := map[*session.Entry]bool{}
	for _, x := range r.Hints() {
		if !r.IsOld(x) {
			kept[x.Entry] = true
		}
	}
	for h := range ring.Slot(ring.Slots) {
		if r.Table().Slots[h].InSyncHas(r.Self()) {
			continue
		}
		r.Records.Each(h, func(e *session.Entry) bool {
			switch {
			case e.Hinted && kept[e]:
			case remove(h):
				r.Remove(e)
			default:
				r.SetHinted(e, false) // too old for a hand-off
			}
			return true
		})
	}
}
