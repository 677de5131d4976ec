package message

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// The messages in this file let replicas answer reads.

// ReadReport tells an owner which of its sessions a replica has read, and may ask for a read lease (R2).
type ReadReport struct {
	Number uint64 // Reports count from 1, so that the owner ignores a late one.
	Asked  int64  // Unless it is zero, the replica asks for a lease from this time on its own clock.
	Have   uint64 // the last lease that it has taken under its present table, or zero
	Uses   []Use
}

// Use is a read of a key at a replica.
type Use struct {
	Slot ring.Slot
	ID   session.ID
}

// ReadLease lets a replica answer reads for some slots (R2).
type ReadLease struct {
	Committed
	Table ring.Epoch
	Until int64 // on the replica's clock
	// Unless Base is zero, Slots has only the slots that have changed since that lease.
	Base  uint64
	Slots []LeasedSlot
}

// LeasedSlot is the state of a slot at its owner when it grants a lease.
type LeasedSlot struct {
	Slot    ring.Slot
	Sum     uint64        // of the committed records
	Pending uint64        // the number of the last pending write, or zero
	Touched time.Duration // since a session other than a key was last touched
	Dropped bool          // The lease does not cover the slot. Only a lease with a Base lists such a slot.
}

// Committed tells the holder of a lease that all writes below a number are committed (R3).
type Committed struct {
	Lease uint64
	Below uint64
}

func (*ReadReport) message() {}
func (*ReadLease) message()  {}
func (*Committed) message()  {}
