package replicate

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// fetches ask other members for their records of a session before this member serves it.
// The requests for the session wait. There are three reasons: this member is detached, or
// another one has rejoined, or this one has.
type fetches struct {
	*answers
	serve func(*op)
	slots [ring.Slots]map[session.ID]*fetch
	all   []*fetch // unanswered; some may be done
}

type fetch struct {
	slot     ring.Slot
	id       session.ID
	tag      uint64             // of the Fetch
	from     []ring.Incarnation // the members that have not answered
	standIns []ring.Incarnation // the members whose records count only if they are hinted
	began    int64
	sentAt   int64
	timeout  time.Duration
	complete bool // no other member may have the session
	done     bool
	waiting  []*op
}

func (x *fetch) tagFor(to ring.Incarnation) uint64 {
	if slices.Contains(x.standIns, to) {
		return message.HintedOnly
	}
	return x.tag
}

// start asks the members for a session.
func (f *fetches) start(x *fetch) *fetch {
	if f.slots[x.slot] == nil {
		f.slots[x.slot] = map[session.ID]*fetch{}
	}
	f.slots[x.slot][x.id] = x
	x.began = f.Now.Mono
	if len(x.from) == 0 {
		f.finishFetch(x)
		return x
	}
	f.all = append(f.all, x)
	f.send(x)
	return x
}

func (f *fetches) send(x *fetch) {
	x.sentAt = f.Now.Mono
	for _, to := range x.from {
		f.Send(to, &message.Fetch{SlotEpoch: f.At(x.slot), Tag: x.tagFor(to), IDs: []session.ID{x.id}})
	}
}

// wait has a request wait for the answers.
func (f *fetches) wait(x *fetch, o *op) {
	f.enqueue(&x.waiting, o, "the other copies of this session")
}

// onRecords goes on when all members have answered. Their records are stored already.
func (f *fetches) onRecords(from ring.Incarnation, m *message.Records) {
	for _, id := range m.Requested {
		if x := f.slots[m.Slot][id]; x != nil && !x.done && x.tagFor(from) == m.Tag {
			x.from = slices.DeleteFunc(x.from, func(y ring.Incarnation) bool { return y == from })
			if len(x.from) == 0 {
				f.finishFetch(x)
			}
		}
	}
}

// tick asks again, and goes on without the members that do not answer in time.
func (f *fetches) tick() {
	for _, x := range takeAll(&f.all) {
		switch {
		case x.done:
		case f.Now.Since(x.began) > x.timeout:
			x.complete = false
			f.finishFetch(x)
		default:
			if f.Now.Since(x.sentAt) >= f.Params.Resend {
				f.send(x)
			}
			f.all = append(f.all, x)
		}
	}
}

func (f *fetches) finishFetch(x *fetch) {
	x.done = true
	if x.tag != handoffTag { // this member takes the session over from the owner
		if e := f.Records.Get(x.slot, x.id); e != nil {
			f.ExtendDeadline(e)
		}
	}
	for _, o := range takeAll(&x.waiting) {
		f.serve(o)
	}
}

// resetAll resets all slots.
func (f *fetches) resetAll() {
	for h := range ring.Slot(ring.Slots) {
		f.reset(h)
	}
}

// reset ends the slot's fetches. The requests that wait are sent to the owner again.
func (f *fetches) reset(h ring.Slot) {
	all := f.slots[h]
	f.slots[h] = nil
	for _, id := range slices.Sorted(maps.Keys(all)) {
		x := all[id]
		x.done = true
		for _, o := range x.waiting {
			f.finish(o, message.Retry())
		}
	}
}
