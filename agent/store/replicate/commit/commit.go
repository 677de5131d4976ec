package commit

import (
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Committer makes changes safe. Both Replicas and External are one.
type Committer interface {
	// Begin begins to commit a write. No other write of its sessions may be pending (W2).
	Begin(*Write)
	// Abandon ends the pending writes of a slot that this member does not serve any more (N1).
	Abandon(ring.Slot)
	// Events returns the list that gets what happens to the writes.
	Events() *request.List[Event]

	// Refusal returns the response to a write that could not become safe now, or nil. acks is session.Request.Acks.
	Refusal(h ring.Slot, acks int8) *session.Response
	// Holders returns the other members that are known to have a session's present record.
	Holders(ring.Slot, session.ID) []member.Number
	// IsInDoubt reports whether an earlier attempt of the write with some stamp may still take effect.
	IsInDoubt(h ring.Slot, stamp uint64) bool
	// Abilities returns what never changes.
	Abilities() Abilities
}

// Abilities are what requests may rely on.
type Abilities struct {
	// HasAll says that a session which is not in the owner's memory does not exist.
	HasAll bool
	// SeesAllWrites says that the owner knows of each change of a session, so that WATCH needs no versions.
	SeesAllWrites bool
	// SeveralKeys says that one write can change several keys.
	SeveralKeys bool
	// LargeRecords says that a record, with the replies that it remembers, may exceed session.max_size.
	LargeRecords bool
}

// Event is what has happened to a write.
type Event struct {
	Write   *Write
	Outcome Outcome
}

// Outcome is the kind of an Event. All but the first are final.
type Outcome uint8

const (
	// FirstAck says that one replica has a write with Acks = 1. The write stays pending.
	FirstAck Outcome = iota
	// Committed says that the write is safe, and its records are those of their sessions.
	Committed
	// Abandoned says that the slot has another owner, which may or may not have the write.
	Abandoned
	// Unavailable says that the external store has failed, and has changed nothing.
	Unavailable
	// Conflict says that the external store has another record than the write was based on, and has changed nothing.
	Conflict
	// InDoubt says that the external store has not responded. It may or may not have the write.
	InDoubt
)
