package replicate

import (
	"maps"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

const (
	// fetchTimeout is how long a request waits for members that do not answer.
	fetchTimeout = time.Second
	// expectFor is how long a member is asked if it cannot say when it has handed off its hinted records.
	expectFor = time.Minute
)

// fetches ask other members for their records of a session before this member serves it, and merge them.
// A request that came first would change an older record, and its later stamps would replace what they have
// acknowledged (S6). A member that is alone asks its side. Others ask the members that may have hinted records.
type fetches struct {
	*answers
	writes   *writes
	expected map[member.Number]expectation
	slots    [ring.Slots]map[session.ID]*fetch
	all      []*fetch // unanswered; some may be done
}

// expectation is the reason to believe that a member has hinted records.
type expectation struct {
	round uint64 // answers to pings from this one on can disprove it
	until int64
}

type fetch struct {
	slot     ring.Slot
	id       session.ID
	tag      uint64             // of the Fetch
	from     []ring.Incarnation // the members that have not answered
	began    int64
	sentAt   int64
	done     bool
	timedOut bool
	waiting  []*op
}

// expect notes that a member may have served sessions without their owners.
func (f *fetches) expect(num member.Number) {
	if m := f.Table().Member(num); f.Refuses() || m == nil || m.Witness || m.ID == f.ID {
		return
	}
	if _, ok := f.expected[num]; !ok && !f.IsAlone() {
		f.resetAll() // it may have newer records than the members that were asked
	}
	f.expected[num] = expectation{f.NextPing(), f.Now().Mono + int64(expectFor)}
}

// expectAll does so for all members that are not down, and asks them whether it is true.
func (f *fetches) expectAll() {
	for i := range f.Table().Members {
		if m := &f.Table().Members[i]; m.State != ring.Down {
			f.expectBack(m.Num)
		}
	}
}

// expectBack does so for a member that has just shown that it is in contact again.
func (f *fetches) expectBack(num member.Number) {
	f.expect(num)
	if _, ok := f.expected[num]; ok {
		f.Ping(f.Incarnation(num))
	}
}

// onPong takes a member's word on its hinted records.
func (f *fetches) onPong(num member.Number, m *message.Pong) {
	switch x, ok := f.expected[num]; {
	case m.Clean && ok && m.Nonce >= x.round:
		delete(f.expected, num)
	case !m.Clean:
		f.expect(num)
	}
}

// onTable finds the members that have returned, and slots that a stand-in may have served (S7, S8). first says
// that no earlier table named this process.
func (f *fetches) onTable(old *ring.Table, first bool) {
	for i := range f.Table().Members {
		m := &f.Table().Members[i]
		switch was := old.Member(m.Num); {
		case was == nil:
		case m.State == ring.Down && was.State != ring.Down:
			delete(f.expected, m.Num)
		case m.State != ring.Down && (was.State == ring.Down || was.Boot != m.Boot):
			f.Peer(m.Num).Expect()
			f.expectBack(m.Num)
		}
	}
	stalled := false
	for h := ring.Slot(0); h < ring.Slots && !stalled; h++ {
		stalled = old.Stalled(h) || f.Table().Slots[h].Lost && f.Table().Slots[h].Epoch != old.Slots[h].Epoch
	}
	if stalled || first && old.ByID(f.ID) != nil {
		f.resetAll()
		f.expectAll()
	}
}

// sources returns the members to ask.
func (f *fetches) sources() (from []ring.Incarnation) {
	if f.IsAlone() {
		return slices.Clone(f.Side())
	}
	for _, num := range replica.SortedKeys(f.expected) {
		if x := f.Incarnation(num); !f.IsSilent(num, fetchTimeout) && !f.HasEnded(x) {
			from = append(from, x)
		}
	}
	return from
}

// areDue reports whether sessions have to be fetched before they are served.
func (f *fetches) areDue() bool { return len(f.expected) > 0 || len(f.Side()) > 0 }

// ask asks for a session, once. It returns nil if there is nobody to ask.
func (f *fetches) ask(h ring.Slot, id session.ID) *fetch {
	if !f.areDue() {
		return nil
	}
	if x := f.slots[h][id]; x != nil {
		return x
	}
	x := &fetch{slot: h, id: id, tag: message.HintedOnly, from: f.sources(), began: f.Now().Mono}
	if len(x.from) == 0 {
		return nil
	}
	if f.IsAlone() { // a replica may have a write that its owner had not committed
		x.tag = handoffTag
	}
	if f.slots[h] == nil {
		f.slots[h] = map[session.ID]*fetch{}
	}
	f.slots[h][id], f.all = x, append(f.all, x)
	f.send(x)
	return x
}

func (f *fetches) send(x *fetch) {
	x.sentAt = f.Now().Mono
	for _, to := range x.from {
		f.Send(to, &message.Fetch{SlotEpoch: f.At(x.slot), Tag: x.tag, IDs: []session.ID{x.id}})
	}
}

// delay has a request wait until its session is fetched and merged, and any flush of a key's database. It
// reports false if there is nothing to wait for.
func (f *fetches) delay(o *op) bool {
	x := f.ask(o.slot, o.req.ID)
	if x == nil {
		return false
	}
	if o.req.ID.IsKey() && f.MarksKeys() && f.waitFor(f.ask(o.slot, session.FlushID(o.req.ID.Pool(), o.slot)), o) {
		return true
	}
	return (!x.done || !o.req.Kind.Mutates()) && f.waitFor(x, o) // a write queues behind the merge by itself
}

// waitFor has a request wait until a fetch, which may be nil, is answered and merged. It reports false if it is.
func (f *fetches) waitFor(x *fetch, o *op) bool {
	if x == nil {
		return false
	}
	queue := &x.waiting
	if x.done {
		w := f.writes.slots[x.slot][x.id]
		if w == nil || !w.merges() {
			return false
		}
		queue = &w.reads
	}
	f.enqueue(queue, o, "the other copies of this session")
	return true
}

// isDone reports whether a request for a session would not wait for a fetch.
func (f *fetches) isDone(h ring.Slot, id session.ID) bool {
	if !f.areDue() {
		return true
	}
	if x := f.slots[h][id]; x != nil {
		return x.done
	}
	return len(f.sources()) == 0
}

// HaveAnswered asks for a session, and reports whether that is done.
func (f *fetches) HaveAnswered(e *session.Entry) bool {
	x := f.ask(e.Slot(), e.ID)
	return x == nil || x.done
}

// isComplete reports whether all replicas have answered for a session that this member serves alone.
func (f *fetches) isComplete(h ring.Slot, id session.ID) bool {
	if x := f.slots[h][id]; x != nil && x.timedOut {
		return false
	}
	return !slices.ContainsFunc(f.Table().Slots[h].InSync, func(x ring.Incarnation) bool { return x != f.Self() && !f.IsAlive(x) })
}

// onRecords goes on when all members have answered. The merges of their records have begun.
func (f *fetches) onRecords(from ring.Incarnation, m *message.Records) {
	for _, id := range m.Requested {
		if x := f.slots[m.Slot][id]; x != nil && !x.done && x.tag == m.Tag {
			x.from = slices.DeleteFunc(x.from, func(y ring.Incarnation) bool { return y == from })
			if len(x.from) == 0 {
				f.finishFetch(x)
			}
		}
	}
}

// tick asks again, and goes on without the members that do not answer in time.
func (f *fetches) tick() {
	for _, num := range replica.SortedKeys(f.expected) {
		if f.expected[num].until <= f.Now().Mono || f.Table().Member(num) == nil {
			delete(f.expected, num)
		} else {
			f.PingAgain(num)
		}
	}
	sources := f.sources()
	for _, x := range takeAll(&f.all) {
		x.from = slices.DeleteFunc(x.from, func(y ring.Incarnation) bool { return !slices.Contains(sources, y) })
		switch {
		case x.done:
		case len(x.from) == 0 || f.Now().Since(x.began) > fetchTimeout:
			x.timedOut = len(x.from) > 0
			f.finishFetch(x)
		default:
			if f.Now().Since(x.sentAt) >= f.Params.Resend {
				f.send(x)
			}
			f.all = append(f.all, x)
		}
	}
}

func (f *fetches) finishFetch(x *fetch) {
	x.done = true
	for _, o := range takeAll(&x.waiting) {
		f.serve(o)
	}
}

// prune forgets which sessions of a slot were fetched.
func (f *fetches) prune(h ring.Slot) {
	if maps.DeleteFunc(f.slots[h], func(_ session.ID, x *fetch) bool { return x.done }); len(f.slots[h]) == 0 {
		f.slots[h] = nil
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
	if f.slots[h] = nil; all == nil {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		x := all[id]
		x.done = true
		for _, o := range x.waiting {
			f.finish(o, message.Retry())
		}
	}
}
