package fetch

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/answer"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Timeout is how long a request waits for members that do not answer.
const Timeout = time.Second

// Fetches are the sessions that a member has asked others for.
type Fetches struct {
	view    *replica.View
	peers   peers
	answers *answer.Answers
	ready   *request.Ready

	expected map[member.Number]expectation
	slots    [ring.Slots]map[session.ID]*fetch
	open     []*fetch // those that were unanswered at the last tick, or have begun since
}

type fetch struct {
	slot     ring.Slot
	id       session.ID
	tag      uint64             // of the message
	from     []ring.Incarnation // the members that have not answered
	began    int64
	sentAt   int64
	done     bool
	timedOut bool
	waiting  []*request.Op
}

// New returns the fetches of a member.
func New(b replica.Base, answers *answer.Answers, ready *request.Ready) *Fetches {
	return &Fetches{view: b.View, peers: b.Peers, answers: answers, ready: ready, expected: map[member.Number]expectation{}}
}

// State says how far the fetch of a session is.
type State uint8

// The states.
const (
	NotNeeded State = iota // There is nobody to ask.
	Pending
	Answered // The merges of the records have begun.
)

// Ask asks for a session, unless that was done.
func (f *Fetches) Ask(h ring.Slot, id session.ID) State {
	if !f.AreDue() {
		return NotNeeded
	}
	if x := f.slots[h][id]; x != nil {
		if x.done {
			return Answered
		}
		return Pending
	}
	x := &fetch{slot: h, id: id, tag: message.HintedOnly, from: f.sources(), began: f.view.Now().Mono}
	if len(x.from) == 0 {
		return NotNeeded
	}
	if f.view.IsAlone() { // a replica may have a write that its owner had not committed
		x.tag = message.ForMerge
	}
	if f.slots[h] == nil {
		f.slots[h] = map[session.ID]*fetch{}
	}
	f.slots[h][id], f.open = x, append(f.open, x)
	f.send(x)
	return Pending
}

func (f *Fetches) send(x *fetch) {
	x.sentAt = f.view.Now().Mono
	for _, to := range x.from {
		f.peers.Send(to, &message.Fetch{SlotEpoch: f.view.At(x.slot), Tag: x.tag, IDs: []session.ID{x.id}})
	}
}

// Wait has an op wait for a session of its slot whose fetch is Pending, and then releases it.
func (f *Fetches) Wait(id session.ID, o *request.Op) {
	f.answers.Enqueue(&f.slots[o.Slot][id].waiting, o, "the other copies of this session")
}

// HaveAnswered asks for a session, and reports whether that is done.
func (f *Fetches) HaveAnswered(e *session.Entry) bool { return f.Ask(e.Slot(), e.ID) != Pending }

// IsDone reports whether Ask would not return Pending.
func (f *Fetches) IsDone(h ring.Slot, id session.ID) bool {
	if !f.AreDue() {
		return true
	}
	if x := f.slots[h][id]; x != nil {
		return x.done
	}
	return len(f.sources()) == 0
}

// HasTimedOut reports whether a member that was asked for a session has not answered.
func (f *Fetches) HasTimedOut(h ring.Slot, id session.ID) bool {
	x := f.slots[h][id]
	return x != nil && x.timedOut
}

// OnRecords takes a member's answer, after the merges of its records have begun.
func (f *Fetches) OnRecords(from ring.Incarnation, m *message.Records) {
	for _, id := range m.Requested {
		x := f.slots[m.Slot][id]
		if x == nil || x.done || x.tag != m.Tag {
			continue
		}
		x.from = slices.DeleteFunc(x.from, func(y ring.Incarnation) bool { return y == from })
		if len(x.from) == 0 {
			f.end(x)
		}
	}
}

// Tick asks again, and goes on without the members that do not answer in time.
func (f *Fetches) Tick() {
	f.tickExpected()
	now, sources := f.view.Now(), f.sources()
	for _, x := range request.Take(&f.open) {
		x.from = slices.DeleteFunc(x.from, func(y ring.Incarnation) bool { return !slices.Contains(sources, y) })
		switch {
		case x.done:
		case len(x.from) == 0 || now.Since(x.began) > Timeout:
			x.timedOut = len(x.from) > 0
			f.end(x)
		default:
			if now.Since(x.sentAt) >= f.view.Params.Resend {
				f.send(x)
			}
			f.open = append(f.open, x)
		}
	}
}

func (f *Fetches) end(x *fetch) {
	x.done = true
	f.ready.Add(request.Take(&x.waiting)...)
}

// Prune forgets which sessions of a slot were fetched.
func (f *Fetches) Prune(h ring.Slot) {
	maps.DeleteFunc(f.slots[h], func(_ session.ID, x *fetch) bool { return x.done })
	if len(f.slots[h]) == 0 {
		f.slots[h] = nil
	}
}

// Reset ends a slot's fetches, and forgets those that are done. The requests that wait are routed again.
func (f *Fetches) Reset(h ring.Slot) {
	all := f.slots[h]
	if all == nil {
		return
	}
	f.slots[h] = nil
	for _, id := range slices.Sorted(maps.Keys(all)) {
		all[id].done = true
		f.answers.Retry(all[id].waiting...)
	}
}

// ResetAll resets all slots.
func (f *Fetches) ResetAll() {
	for h := range ring.Slot(ring.Slots) {
		f.Reset(h)
	}
}

// IsIdle reports whether the next tick has no fetch to look at.
func (f *Fetches) IsIdle() bool { return len(f.open) == 0 }

// MostWaiting returns the largest number of requests that wait for one session.
func (f *Fetches) MostWaiting() (most int) {
	for _, x := range f.open {
		most = max(most, len(x.waiting))
	}
	return most
}
