package member

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
)

// ErrInvalidID means that a text is not the id of a member.
var ErrInvalidID = errors.New("not a member id")

// ID identifies a member as long as its data directory exists: 32 lower-case hexadecimal
// digits. Raft identifies servers by it, so an id is never used again with an empty disk.
type ID string

// NewID returns a random id.
func NewID() ID {
	var b [16]byte
	rand.Read(b[:])
	return ID(hex.EncodeToString(b[:]))
}

// ParseID checks the text form of an id. It returns ErrInvalidID for anything
// that is not 32 lower-case hexadecimal digits.
func ParseID(s string) (ID, error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != 16 || hex.EncodeToString(b) != s {
		return "", fmt.Errorf("%q: %w", s, ErrInvalidID)
	}
	return ID(s), nil
}

// Bytes returns the 16 bytes of the id; zeros for an invalid one.
func (id ID) Bytes() (b [16]byte) {
	if len(id) == 32 {
		hex.Decode(b[:], []byte(id))
	}
	return b
}

// IDFromBytes is the inverse of Bytes.
func IDFromBytes(b [16]byte) ID { return ID(hex.EncodeToString(b[:])) }

// Number is the short name that the leader assigns to a member. Numbers begin at 1 and are
// never used again, also not for the same member with a new id.
type Number uint32

// Boot identifies one run of an agent's process. A member that restarts has another boot,
// so that no member expects the memory of the last run there.
type Boot [16]byte

// NewBoot returns a random boot.
func NewBoot() (b Boot) {
	rand.Read(b[:])
	return b
}

// String returns the first 8 hexadecimal digits, which distinguish runs in a log.
func (b Boot) String() string { return hex.EncodeToString(b[:4]) }

// IsZero reports whether b is the zero value, which is no run.
func (b Boot) IsZero() bool { return b == Boot{} }

// Status is a member's state as gossip sees it.
type Status uint8

// The states of a member. Failed and Left members are kept in the list for a
// while, so that an operator sees them.
const (
	Unknown Status = iota
	Alive
	Failed
	Leaving
	Left
)

// String returns the word in commands and in the HTTP API.
func (s Status) String() string {
	switch s {
	case Alive:
		return "alive"
	case Failed:
		return "failed"
	case Leaving:
		return "leaving"
	case Left:
		return "left"
	}
	return "unknown"
}
