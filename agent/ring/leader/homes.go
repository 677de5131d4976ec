package leader

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// homes says whether the slots have the homes that rule L9 wants.
type homes struct {
	even bool
	keys []homeKey // when they were last distributed
	// The keys have changed without a pause from first to last.
	first, last time.Duration
}

// Homes wait until the members have not changed for arrivalPause, and at most for arrivalLimit. Otherwise each
// arrival would move slots of all members, and many of those once more for the next one.
const (
	arrivalPause = 3 * time.Second
	arrivalLimit = 30 * time.Second
)

// homeKey is what a member's share of homes depends on.
type homeKey struct {
	num     member.Number
	up, out bool
	placed  bool
	weight  uint16
}

// plan distributes homes until they are even, and again when what they depend on changes.
func (o *homes) plan(now time.Duration, d *ring.Draft, by *ring.Observed) {
	var keys []homeKey
	t := d.Table()
	for _, num := range t.Order {
		m := t.Member(num)
		keys = append(keys, homeKey{
			num: num, up: m.State == ring.Up, weight: m.Weight, placed: m.Placed,
			out: m.Drain || m.Witness || m.State == ring.Leaving || by.Reaped[num],
		})
	}
	if !slices.Equal(keys, o.keys) {
		if o.keys == nil || now-o.last >= arrivalPause {
			o.first = now
		}
		o.keys, o.even, o.last = keys, false, now
	}
	by.Arriving = now-o.last < arrivalPause && now-o.first < arrivalLimit
	if !o.even {
		o.even = d.PlanHomes(by)
	}
}
