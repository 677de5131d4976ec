package replica

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/standing"
	"github.com/rondel-project/rondel/agent/store/session"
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
	Self    ring.Incarnation // Num is 0 while the table does not name this process, unless it is alone
	Records *session.Table

	Standing standing.Standing
	Absence  Absence
	// Restored says what the records of an earlier process are worth while no table names this one.
	Restored func(ring.Slot) Holding

	// serving is the slot epoch in which this member serves each slot; 0: the slot
	// is closed.
	serving [ring.Slots]uint64
	// Learners has the learner of each slot that is catching up. Every write goes
	// to it, too.
	Learners [ring.Slots]ring.Incarnation

	Clock    Clock
	Journal  Journal
	Hints    []Hint
	Discards uint32 // the table's Discards that this member has obeyed (E2)

	// TimesAlone counts how often this member has begun to serve alone, and AloneSince is when it did last.
	TimesAlone uint32
	AloneSince int64

	floors  [ring.Slots]session.Version // the highest of a key's tombstone that was removed
	pings   uint64                      // the nonce of the last Ping
	peers   map[member.Number]*Peer
	reports reports
	seq     uint64
	ttl     time.Duration // session.ttl at the start, which Params.Tombstone depends on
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

// HasBackend reports whether the sessions are in a store outside of the members.
func (s *State) HasBackend() bool { return s.Table.Settings.HasBackend() }
