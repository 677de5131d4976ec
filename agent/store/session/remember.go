package session

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// OpID identifies a write: the hash of an idempotency key with method and path, or what Numbered
// returns. Zero is none.
type OpID [16]byte

// Serial is what a numbered operation id says. The agent at which writes enter numbers those of each
// slot, as in RIFL (Lee et al., SOSP 2015).
type Serial struct {
	Entry  uint64 // identifies the agent's process; it is even and not zero
	Number uint64 // has at most 48 bits
	Mark   uint64 // The agent awaits no operation with a lower number.
}

// Numbered returns the id of an operation. To agents that do not read it, it is like a random one.
func Numbered(s Serial) (id OpID) {
	binary.LittleEndian.PutUint64(id[:], s.Number|min(s.Number-s.Mark, math.MaxUint16)<<48)
	binary.LittleEndian.PutUint64(id[8:], s.Entry)
	return id
}

// Serial reads the id of an agent's operation. It is zero for a random id, whose second half is odd.
func (id OpID) Serial() Serial {
	first, entry := binary.LittleEndian.Uint64(id[:]), binary.LittleEndian.Uint64(id[8:])
	if entry%2 != 0 || entry == 0 {
		return Serial{}
	}
	s := Serial{Entry: entry, Number: first & (1<<48 - 1)}
	if behind := first >> 48; behind < math.MaxUint16 && behind <= s.Number {
		s.Mark = s.Number - behind
	}
	return s
}

// Op is a write that a session remembers: if it is sent again, it changes nothing and gets
// the first response.
type Op struct {
	ID    OpID
	Body  uint64 // hash of the request's body, to detect a reused key
	Ver   uint64
	Value string // result of incr, append and rotate, or the replies of a Run
	At    int64  // when it happened, on this member's own clock
	Auto  bool   // the id comes from an agent that may retry, not from a client
}

// Replies over smallReply are freed as early as possible. A record keeps Env.replyRoom bytes of them, and
// remembers further operations without their replies.
const (
	smallReply      = keyvalue.SmallReply
	maxLargeReplies = 4 << 20
	// maxExternalReplies fits into a file of an external store beside the largest session.
	maxExternalReplies = 512 << 10
)

// replyRoom returns how many bytes of large replies a record may keep. A database is known to accept only MaxSize.
func (env *Env) replyRoom(r *Record) int {
	if env.RepliesCount {
		return min(maxExternalReplies, env.MaxSize-r.Size())
	}
	return maxLargeReplies
}

// limitReplies drops the latest large replies until the others fit into some bytes.
func (r *Record) limitReplies(room int) {
	over := r.LargeReplies() - max(room, 0)
	if over <= 0 {
		return
	}
	r.Ops = slices.Clone(r.Ops) // the record before shares them
	for i := len(r.Ops) - 1; over > 0; i-- {
		if o := &r.Ops[i]; o.isLarge() {
			over, o.Value = over-len(o.Value), ""
		}
	}
}

func (o *Op) isLarge() bool { return len(o.Value) > smallReply }

// LargeReplies returns the bytes of the large replies that the record keeps, which Size does not count.
func (r *Record) LargeReplies() (size int) {
	if !r.ID.IsKey() { // others have none, and may have thousands of operations
		return 0
	}
	for i := range r.Ops {
		if r.Ops[i].isLarge() {
			size += len(r.Ops[i].Value)
		}
	}
	return size
}

// okReply is the reply to most commands.
const okReply = "+OK\r\n"

func (o *Op) setValue(v []byte) {
	if string(v) == okReply {
		o.Value = okReply // takes no memory
	} else {
		o.Value = string(v)
	}
}

// ResultTime is how long the result of an agent's operation is kept at most. Agents retry for up to 12 s.
const ResultTime = 20 * time.Second

// A record remembers the clients' last keptOps operations for maxOpAge, and all (at most maxOps) for
// minOpAge. It remembers those of agents until their marks pass them, or at most maxOps that have no number.
const (
	keptOps  = 32
	maxOps   = 4096 // about 130 writes a second for minOpAge
	minOpAge = 30 * time.Second
	maxOpAge = 10 * time.Minute
)

// remember returns ops with op added. Old operations are removed only when the list is full
// or a reply is large, so that most writes do not copy it.
//
// The result may share memory with ops, behind its end: only one version of a session follows
// another, and nothing reads a change that was given up.
func remember(ops []Op, op Op, now int64) []Op {
	if n := len(ops); n < cap(ops) && !op.isLarge() && (n == 0 || !ops[n-1].isLarge()) {
		return append(ops, op)
	}
	var few [32]Op
	kept := pruneOps(append(append(few[:0], ops...), op), now)
	// Room for as many again as are left, not as there were: else it doubles each time.
	return append(make([]Op, 0, 2*len(kept)), kept...)
}

func (o *Op) serial() Serial {
	if !o.Auto {
		return Serial{}
	}
	return o.ID.Serial()
}

// passes reports whether this operation's mark says that another one is not sent again.
func (s Serial) passes(o Serial) bool { return s.Entry == o.Entry && s.Mark > o.Number }

// pruneOps removes, in place, the operations that need not be remembered at now.
func pruneOps(ops []Op, now int64) []Op {
	var few [8]Serial
	marks, clients, unnumbered, first := few[:0], 0, 0, len(ops)
	for i := len(ops) - 1; i >= 0; i-- {
		var keep bool
		switch age, s := time.Duration(now-ops[i].At), ops[i].serial(); {
		case !ops[i].Auto:
			clients++
			keep = clients <= maxOps && (age <= minOpAge || clients <= keptOps && age <= maxOpAge)
		case s.Entry == 0:
			unnumbered++
			keep = unnumbered <= maxOps && age <= ResultTime
		default:
			k := slices.IndexFunc(marks, func(m Serial) bool { return m.Entry == s.Entry })
			if k < 0 {
				k, marks = len(marks), append(marks, s)
			}
			keep = age <= ResultTime && !marks[k].passes(s)
			marks[k].Mark = max(marks[k].Mark, s.Mark)
		}
		if keep {
			first--
			ops[first] = ops[i]
		}
	}
	return ops[:copy(ops, ops[first:])]
}

// maxResults bounds the bytes of a record's small results, which a write that waits for long can keep from being
// passed. The record has to fit into the queue between two agents.
const maxResults = 4 << 20

// IsFullFor reports whether an operation has to wait until earlier results are passed. It counts only
// now and then.
func (e *Entry) IsFullFor(id OpID, now int64) bool {
	return e.record != nil && e.record.IsFullFor(id, now)
}

// IsFullFor is Entry.IsFullFor for a record that is not committed yet.
func (r *Record) IsFullFor(id OpID, now int64) bool {
	if n := len(r.Ops); n == 0 || n%256 != 0 || r.findOp(id) != nil {
		return false
	}
	size := 0
	for _, o := range pruneOps(append(slices.Clone(r.Ops), Op{ID: id, At: now, Auto: true}), now) {
		if !o.isLarge() {
			size += len(o.Value)
		}
	}
	return size > maxResults
}

// HasPassed reports whether the record knows that an agent's operation is not sent again.
func (r *Record) HasPassed(id OpID) bool {
	return slices.ContainsFunc(r.Ops, func(o Op) bool { return o.serial().passes(id.Serial()) })
}

// findOp returns the remembered operation with an id, or nil.
func (r *Record) findOp(id OpID) *Op {
	if r.filter().excludes(r.Ops, id) {
		return nil
	}
	for i := len(r.Ops) - 1; i >= 0; i-- {
		if r.Ops[i].ID == id {
			return &r.Ops[i]
		}
	}
	return nil
}

// opFilter is a Bloom filter of the operations that a record remembers. Almost every
// write is new, and a session that is written often remembers hundreds: reading all their
// ids would take longer than the rest of the write. Only the owner searches, so only its
// records have one. States of a session share it, as they share the list.
type opFilter struct {
	list *Op // the first one of the list that it is for
	bits []uint64
}

// minFiltered is the size of the shortest list with a filter.
const minFiltered = 64

// excludes reports whether the list has no operation of that id for certain.
func (f *opFilter) excludes(ops []Op, id OpID) bool {
	if f == nil || len(ops) == 0 || f.list != &ops[0] {
		return false
	}
	word, bit := f.position(id)
	return *word&bit == 0
}

// position uses parts of the id itself: one half counts or is random, and the other is random.
func (f *opFilter) position(id OpID) (word *uint64, bit uint64) {
	h := binary.LittleEndian.Uint64(id[:]) + binary.LittleEndian.Uint64(id[8:])
	return &f.bits[h>>6%uint64(len(f.bits))], 1 << (h & 63)
}

// add returns the filter of a list to which an operation was appended.
func (f *opFilter) add(ops []Op) *opFilter {
	if cap(ops) < minFiltered {
		return nil
	}
	added := ops[len(ops)-1:]
	if f == nil || f.list != &ops[0] {
		f = &opFilter{list: &ops[0], bits: make([]uint64, cap(ops)/4)} // 16 bits for each
		added = ops
	}
	for i := range added {
		word, bit := f.position(added[i].ID)
		*word |= bit
	}
	return f
}
