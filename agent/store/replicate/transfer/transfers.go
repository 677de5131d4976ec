package transfer

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Transfers send records that other members lack, within a budget for each member (N10):
// all old records to learners, and to replicas in sync the records that they have missed
// (W6).
type Transfers struct {
	view    *replica.View
	records records
	store   store
	peers   peers

	missed   [ring.Slots]map[member.Number]*Transfer // by replicas in sync
	budgets  map[member.Number]*budget
	repaired uint64
}

// Transfer is the records that one member lacks in one slot. Of each session only the
// latest record is sent, however many writes there were.
type Transfer struct {
	To      ring.Incarnation
	records map[session.ID]*record
	queue   []*record // to be sent
	sent    []*record // oldest first
}

// record is a record in a transfer.
type record struct {
	id       session.ID
	entry    *session.Entry // as it was found last
	done     bool
	version  session.Version
	size     int64 // 0: not sent yet
	sentAt   int64
	resent   bool
	deadline int64 // the earliest that was sent
}

// budget bounds what one member gets.
type budget struct {
	inFlight   int64 // bytes sent and not acknowledged
	tokens     int64 // bytes that may be sent now
	refilledAt int64
	window     window

	ackedAt     int64 // when the last acknowledgement arrived
	ackedSentAt int64 // when its record was sent
}

// New returns the transfers of a member.
func New(b replica.Base) *Transfers {
	return &Transfers{view: b.View, records: b.Store.Records, store: b.Store, peers: b.Peers, budgets: map[member.Number]*budget{}}
}

// To returns an empty transfer to a member.
func To(to ring.Incarnation) *Transfer {
	return &Transfer{To: to, records: map[session.ID]*record{}}
}

// Add adds a session. e is its entry, or nil if it has none yet.
func (x *Transfer) Add(id session.ID, e *session.Entry) {
	if x.records[id] == nil {
		r := &record{id: id, entry: e}
		x.records[id], x.queue = r, append(x.queue, r)
	}
}

// Left returns how many records the receiver lacks, and how many of them were not sent yet.
func (x *Transfer) Left() (records, unsent int) { return len(x.records), len(x.queue) }

// IsUnacked reports whether the receiver owes an acknowledgement.
func (x *Transfer) IsUnacked() bool {
	return slices.ContainsFunc(x.sent, func(r *record) bool { return !r.done })
}

func (t *Transfers) budget(num member.Number) *budget {
	b := t.budgets[num]
	if b == nil {
		b = &budget{window: newWindow()}
		t.budgets[num] = b
	}
	if b.inFlight == 0 && b.ackedAt != 0 && t.view.Now().Since(b.ackedAt) > forgetAfter {
		b.window, b.ackedAt = newWindow(), 0
	}
	return b
}

// yieldFor is how long Params.BulkRate holds after a client has waited long. Otherwise only the window limits a transfer.
const yieldFor = 100 * time.Millisecond

func (t *Transfers) refill(b *budget) {
	window := t.view.Params.BulkWindow
	if b.refilledAt == 0 || t.view.Params.BulkDelay > 0 && t.view.Now().Since(t.peers.SlowAt()) > yieldFor {
		b.tokens = window
	} else {
		b.tokens = min(b.tokens+min(t.view.Now().Mono-b.refilledAt, 1e9)*(t.view.Params.BulkRate>>10)/(1e9>>10), window)
	}
	b.refilledAt = t.view.Now().Mono
}

// SendNext sends what the budget allows. It returns the number of records.
func (t *Transfers) SendNext(h ring.Slot, x *Transfer) (n uint64) {
	b := t.budget(x.To.Num)
	t.refill(b)
	for len(x.queue) > 0 && b.inFlight < t.view.Params.BulkWindow && b.tokens > 0 {
		r := x.queue[0]
		if !r.done && !t.fits(b, h, r) {
			break
		}
		x.queue = x.queue[1:]
		if r.done || !t.sendRecord(h, x, r) {
			continue
		}
		x.sent = append(x.sent, r)
		b.inFlight += r.size
		n++
	}
	return n
}

// fits reports whether the window has room for a record. One that is larger than the window travels alone.
func (t *Transfers) fits(b *budget, h ring.Slot, r *record) bool {
	if b.inFlight == 0 || b.window.size >= t.view.Params.BulkWindow {
		return true
	}
	e := t.records.GetAgain(r.entry, h, r.id)
	return e == nil || b.inFlight+int64(e.Cost()) <= b.window.size
}

// Resend sends records again that were not acknowledged in time.
func (t *Transfers) Resend(h ring.Slot, x *Transfer) {
	b := t.budget(x.To.Num)
	t.refill(b)
	keep := x.sent[:0]
	for _, r := range x.sent {
		if r.done || b.tokens > 0 && t.isOverdue(b, r) && !t.sendRecord(h, x, r) {
			continue
		}
		keep = append(keep, r)
	}
	x.sent = keep
}

// isOverdue reports whether a record counts as lost. It is only queued while earlier ones are still being acknowledged.
func (t *Transfers) isOverdue(b *budget, r *record) bool {
	since := r.sentAt
	if b.ackedSentAt <= r.sentAt {
		since = max(since, b.ackedAt)
	}
	return t.view.Now().Since(since) >= 4*t.view.Params.Resend+t.view.Params.TransferTime(int(r.size))+b.window.patience(b.inFlight)
}

// OnRoundTrip takes the time in which a member has answered a bulk message without records.
func (t *Transfers) OnRoundTrip(num member.Number, took time.Duration) {
	w := &t.budget(num).window
	w.roundTrip = min(w.roundTrip, took)
}

// Patience returns how much longer than on a fast link a member may take to answer a bulk message.
func (t *Transfers) Patience(num member.Number) time.Duration {
	b := t.budget(num)
	return b.window.patience(b.inFlight)
}

// sendRecord reports false if there is no such record. A tombstone is sent even if it was removed meanwhile,
// since the receiver may still have the session.
func (t *Transfers) sendRecord(h ring.Slot, x *Transfer, r *record) bool {
	e := t.records.GetAgain(r.entry, h, r.id)
	if e == nil && r.entry != nil && r.entry.Dead {
		e = r.entry
	}
	r.entry = e
	if e == nil {
		t.done(x, r)
		return false
	}
	if r.resent = r.size != 0; !r.resent {
		r.size, r.deadline = int64(e.Cost()), e.LatestDeadline()
	}
	r.version, r.sentAt = e.Version(), t.view.Now().Mono
	t.budget(x.To.Num).tokens -= r.size
	r.deadline = min(r.deadline, e.LatestDeadline()) // the receiver may get the messages in any order
	t.peers.SendBulk(x.To, &message.Replicate{SlotEpoch: t.view.At(h), Updates: []*session.Update{t.store.StoredUpdate(e)}})
	return true
}

// Acked takes the receiver's acknowledgement of a record. It returns its size, and whether the session
// has got a later deadline since it was sent. ok is false if the acknowledgement is of an earlier version.
func (t *Transfers) Acked(x *Transfer, m message.RecordAck) (size int64, renewed, ok bool) {
	r := x.records[m.ID]
	if r == nil || r.size == 0 || m.Version.Compare(r.version) < 0 {
		return 0, false, false
	}
	t.measure(x, r)
	t.done(x, r)
	e := t.records.GetAgain(r.entry, m.Slot, r.id)
	return r.size, e != nil && e.LatestDeadline() > r.deadline, true
}

// measure adapts the window to the acknowledgement of a record.
func (t *Transfers) measure(x *Transfer, r *record) {
	b := t.budget(x.To.Num)
	b.ackedAt, b.ackedSentAt = t.view.Now().Mono, r.sentAt
	if r.resent { // its delay is not known, since either message may have been acknowledged
		b.window.shrink(r.size)
		return
	}
	b.window.onAck(r.size, b.inFlight, t.view.Params.BulkWindow, t.view.Now().Since(r.sentAt))
}

func (t *Transfers) done(x *Transfer, r *record) {
	t.budget(x.To.Num).inFlight -= r.size
	r.done = true
	delete(x.records, r.id)
}

// Cancel ends a transfer.
func (t *Transfers) Cancel(x *Transfer) {
	for _, r := range x.records {
		t.budget(x.To.Num).inFlight -= r.size
	}
	x.records, x.queue, x.sent = nil, nil, nil
}

// AddMissed adds a session whose latest record a replica in sync lacks.
func (t *Transfers) AddMissed(h ring.Slot, to ring.Incarnation, id session.ID) {
	x := t.missed[h][to.Num]
	if x == nil {
		if t.missed[h] == nil {
			t.missed[h] = map[member.Number]*Transfer{}
		}
		x = To(to)
		t.missed[h][to.Num] = x
	}
	x.Add(id, t.records.Get(h, id))
}

// HasMissed reports whether a replica in sync lacks the latest record of a session.
func (t *Transfers) HasMissed(h ring.Slot, num member.Number, id session.ID) bool {
	x := t.missed[h][num]
	return x != nil && x.records[id] != nil
}

// EachMissed calls f for the sessions whose latest records replicas in sync lack.
func (t *Transfers) EachMissed(h ring.Slot, f func(num member.Number, id session.ID)) {
	for num, x := range t.missed[h] {
		for id := range x.records {
			f(num, id)
		}
	}
}

// Repaired counts the records that were sent again to replicas in sync.
func (t *Transfers) Repaired() uint64 { return t.repaired }

// AreMissed reports whether replicas in sync lack records of a slot.
func (t *Transfers) AreMissed(h ring.Slot) bool { return len(t.missed[h]) > 0 }

// InFlight returns the most bytes that are on their way to one member.
func (t *Transfers) InFlight() (most int64) {
	for _, b := range t.budgets {
		most = max(most, b.inFlight)
	}
	return most
}

// Tick sends replicas in sync what they have missed.
func (t *Transfers) Tick(h ring.Slot) {
	if len(t.missed[h]) == 0 {
		return
	}
	for _, num := range replica.SortedKeys(t.missed[h]) {
		x := t.missed[h][num]
		t.Resend(h, x)
		t.repaired += t.SendNext(h, x)
		if len(x.records) == 0 {
			delete(t.missed[h], num)
		}
	}
}

// Revise follows a newer table. Copies that are not in sync any more are learners first. A
// new process that took the place of one by its disk lacks what that one lacked.
func (t *Transfers) Revise(h ring.Slot) {
	s := &t.view.Table().Slots[h]
	for _, num := range replica.SortedKeys(t.missed[h]) {
		x := t.missed[h][num]
		boot, ok := s.InSyncBoot(num)
		if ok && boot == x.To.Boot && t.view.Owns(h) {
			continue
		}
		records := append(x.sent, x.queue...)
		t.Cancel(x)
		delete(t.missed[h], num)
		if !ok || !t.view.Owns(h) {
			continue
		}
		for _, r := range records {
			if !r.done {
				t.AddMissed(h, ring.Incarnation{Num: num, Boot: boot}, r.id)
			}
		}
	}
}

// OnAck takes the acknowledgement of a replica in sync: of a record that was sent here, or of
// a write that it had seemed to miss.
func (t *Transfers) OnAck(from ring.Incarnation, m *message.RecordAck) {
	x := t.missed[m.Slot][from.Num]
	if x == nil || x.To != from || x.records[m.ID] == nil {
		return
	}
	if e := t.records.Get(m.Slot, m.ID); e == nil || m.Version.Compare(e.Version()) >= 0 {
		r := x.records[m.ID]
		if r.size != 0 {
			t.measure(x, r)
		}
		t.done(x, r)
	}
}
