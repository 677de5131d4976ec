package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// received is a decoded payload.
type received struct {
	epoch ring.Epoch
	num   member.Number
	msg   message.Message
}

// inbox is what came together.
type inbox struct {
	list    []received
	decoder message.Decoder
}

func (in *inbox) add(payload []byte, now int64) (err error) {
	r := codec.NewReader(payload)
	x := received{epoch: ring.Epoch(r.Uvarint()), num: member.Number(r.Uvarint())}
	if err := r.Err(); err != nil {
		return fmt.Errorf("replication frame: %w", err)
	}
	if x.msg, err = in.decoder.Decode(r.Fixed(r.Len()), now); err == nil {
		in.list = append(in.list, x)
	}
	return err
}

func (in *inbox) reset() {
	clear(in.list)
	in.list = in.list[:0]
	in.decoder.Reset()
}

// Receive takes payloads from another engine's link, in their order. It decodes them
// before it takes the lock. Messages that they cause are sent by the next Flush, which the
// caller has to call. Receive returns the first decoding error; the other payloads count
// all the same.
func (e *Engine) Receive(from member.ID, boot member.Boot, payloads [][]byte) (broken error) {
	in := e.inboxes.Get().(*inbox)
	mono := e.clock().Mono
	for _, p := range payloads {
		if err := in.add(p, mono); err != nil {
			broken = cmp.Or(broken, err)
		}
	}
	for some := range slices.Chunk(in.list, maxTogether) {
		e.mu.Lock()
		e.receive(from, boot, some)
		e.unlockAndAnswer()
	}
	in.reset()
	e.inboxes.Put(in)
	return broken
}

func (e *Engine) receive(from member.ID, boot member.Boot, all []received) {
	defer e.exitOnPanic()
	now := e.begin()
	for i := range all {
		message.EachSession(all[i].msg, e.lookups.add)
	}
	e.lookups.find(e.node.Records)
	e.lookups.reset()
	e.out.Reset()
	for i := range all {
		in := &all[i]
		if m := e.node.Table().Member(in.num); m != nil && m.Boot == boot && m.ID != from {
			continue // the number is another member's
		}
		e.node.Receive(now, ring.Incarnation{Num: in.num, Boot: boot}, in.epoch, in.msg, &e.out)
	}
	e.deliver(now)
}

// lookups are sessions to be found together.
type lookups struct {
	slots []ring.Slot
	ids   []session.ID
	found []*session.Entry
}

func (l *lookups) add(h ring.Slot, id session.ID) {
	l.slots, l.ids, l.found = append(l.slots, h), append(l.ids, id), append(l.found, nil)
}

// find returns the entries of the sessions, nil where there is none. They are in the processor's
// cache then. A step would wait for memory several times, one load after the other; here those of all
// sessions are under way together.
func (l *lookups) find(records *session.Table) []*session.Entry {
	records.Find(l.slots, l.ids, l.found)
	return l.found
}

func (l *lookups) reset() {
	clear(l.ids)
	clear(l.found)
	l.slots, l.ids, l.found = l.slots[:0], l.ids[:0], l.found[:0]
}
