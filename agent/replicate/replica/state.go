package replica

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// State is what one member knows and holds. It is not safe for concurrent use.
type State struct {
	Config
	Now     Time
	Started Time // of the first step
	Out     *Out
	Rand    *rand.Rand
	Stats   Stats
	Busy    bool // the last tick left work for the next one

	Table   *ring.Table // the newest
	Keys    *session.Keyring
	Refuse  bool             // on_partition = "refuse", which a store outside of the members also sets
	Self    ring.Incarnation // Num is 0 while the table does not name this process, unless it is Alone
	Records *session.Table

	LeaseUntil int64 // refuse: after it, no read is answered and no write accepted (N2)
	Detached   Detached
	// Alone is set while a restarted process serves although no table names it (S7). It is also
	// detached, and in no slot's set.
	Alone bool

	// Suspect is set after a pause of this process and, in serve mode, after a silence:
	// another member may own this one's slots by now. It must not serve before it has
	// asked (S1b).
	Suspect bool
	// Isolated is set when no other member has responded. Answers are marked as stale then.
	Isolated bool
	// GraceUntil is the time before which no session expires here: others may have
	// served it, and have not sent its record yet.
	GraceUntil int64

	// serving is the slot epoch in which this member serves each slot; 0: the slot
	// is closed.
	serving [ring.Slots]uint64
	// OtherPolicy is set for slots that were served last under another
	// on_partition, and have not been opened since.
	OtherPolicy [ring.Slots]bool
	// Learners has the learner of each slot that is catching up. Every write goes
	// to it, too.
	Learners [ring.Slots]ring.Incarnation

	Clock    Clock
	Journal  Journal
	Hints    []Hint
	Discards uint32 // the table's Discards that this member has obeyed (E2)

	peers   map[member.Number]*Peer
	reports reports
	seq     uint64
	ttl     time.Duration // session.ttl at the start, which Params.Tombstone depends on
}

// Detached is the state of a member without contact to a leader, in serve mode (S2).
type Detached struct {
	On        bool
	Count     uint32 // how often the member has been detached
	SinceWall int64
	Alive     map[ring.Incarnation]bool // members that gossip sees alive
}

// New returns the state of a member that has no table yet.
func New(cfg Config) *State {
	return &State{
		Config: cfg, Table: &ring.Table{}, Keys: session.NewKeyring(nil),
		Rand:    rand.New(rand.NewPCG(cfg.Seed, binary.LittleEndian.Uint64(cfg.Boot[:8]))),
		Records: session.NewTable(cfg.Params.Tombstone), ttl: cfg.Defaults.TTL,
		Journal: Journal{whole: ring.Slots}, peers: map[member.Number]*Peer{},
	}
}

// NextSeq returns the next number for messages, calls and writes.
func (s *State) NextSeq() uint64 {
	s.seq++
	return s.seq
}

// At names a slot in its present configuration.
func (s *State) At(h ring.Slot) message.SlotEpoch {
	return message.SlotEpoch{Slot: h, Epoch: s.Table.Slots[h].Epoch}
}

// IsCurrent reports whether a message names a slot in its present configuration.
func (s *State) IsCurrent(at message.SlotEpoch) bool {
	return at.Slot < ring.Slots && at.Epoch == s.Table.Slots[at.Slot].Epoch
}

// Incarnation returns the process of a member that the table names.
func (s *State) Incarnation(num member.Number) ring.Incarnation {
	if m := s.Table.Member(num); m != nil {
		return m.Incarnation()
	}
	return ring.Incarnation{}
}

// Owns reports whether the table names this process as the slot's owner.
func (s *State) Owns(h ring.Slot) bool {
	t := &s.Table.Slots[h]
	return s.Self.Num != 0 && t.Owner == s.Self.Num && t.InSyncHas(s.Self)
}

// IsOpen reports whether this member owns the slot and has opened it (package takeover).
func (s *State) IsOpen(h ring.Slot) bool {
	return s.serving[h] != 0 && s.serving[h] == s.Table.Slots[h].Epoch
}

// OpenSlot begins to serve the slot in its present configuration.
func (s *State) OpenSlot(h ring.Slot) { s.serving[h] = s.Table.Slots[h].Epoch }

// CloseSlot ends that. It returns the slot epoch in which the slot was served.
func (s *State) CloseSlot(h ring.Slot) (served uint64) {
	served, s.serving[h] = s.serving[h], 0
	return served
}

// Server returns the member that serves the slot: the owner by the table. A
// detached member that sees the owner dead takes the first living copy instead
// (S2). It stays with a living owner, even if the slot's home is another member:
// that spares sessions a second move during an election.
func (s *State) Server(h ring.Slot) member.Number {
	t := &s.Table.Slots[h]
	if s.Alone {
		return s.Self.Num
	}
	if !s.IsOpen(h) {
		if num := s.Table.StandIn(h); num != 0 {
			return num
		}
	}
	if !s.Detached.On {
		return t.Owner
	}
	alive := func(num member.Number) bool {
		if num == s.Self.Num {
			return t.InSyncHas(s.Self)
		}
		boot, ok := t.InSyncBoot(num)
		return ok && s.Detached.Alive[ring.Incarnation{Num: num, Boot: boot}]
	}
	if alive(t.Owner) {
		return t.Owner
	}
	for _, num := range s.Table.Walk(h) {
		if alive(num) {
			return num
		}
	}
	return t.Owner
}

// Serves reports whether this member serves the slot: as its owner, or detached.
func (s *State) Serves(h ring.Slot) bool {
	return s.Server(h) == s.Self.Num && (s.IsOpen(h) || s.Detached.On)
}

// LeaseOver reports whether this member may neither answer reads nor accept
// writes (N2, R1, W1).
func (s *State) LeaseOver() bool {
	return s.Table.Settings.NeedLeases() && s.Now.Mono >= s.LeaseUntil
}

// HasBackend reports whether the sessions are in a store outside of the members.
func (s *State) HasBackend() bool { return s.Table.Settings.HasBackend() }

// IsAlive reports whether a copy must acknowledge writes: without a leader, that are
// only those that gossip sees alive.
func (s *State) IsAlive(x ring.Incarnation) bool {
	return !s.Detached.On || s.Detached.Alive[x] && !s.Alone
}

// Merges reports whether records of a session that differ are merged (S3). Otherwise
// the latest record wins. The on_partition under which the copies came to differ
// decides. A record that waits for its hand-off is merged in any case: it was
// acknowledged in serve mode, and nothing may replace it (S6).
func (s *State) Merges(h ring.Slot, id session.ID) bool {
	e := s.Records.Get(h, id)
	return s.Refuse == s.OtherPolicy[h] || e != nil && e.Hinted
}

// MayWrite reports whether this member may accept writes.
func (s *State) MayWrite() bool { return !s.LeaseOver() && !s.Suspect }
