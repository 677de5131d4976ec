package keyvalue

import (
	"context"
	"errors"
	"time"
)

// Batch is a script or a transaction that may use all keys of one slot. Its changes are committed together.
type Batch struct {
	Commands [][][]byte
	Space    Space
	Now      time.Time
	// Brief says that all other keys wait, so a batch that takes more than a moment has to yield.
	Brief bool
}

// Space is the keys of one database that are in one slot of Redis Cluster, or all keys of an unsharded database.
// With an external store it is one key. They do not change while a batch runs.
type Space interface {
	// Open returns a key.
	Open(name string) (Key, error)
	// Scan returns the names of some keys, and the cursor of the next ones. The first cursor is zero, and so is that
	// after the last.
	Scan(cursor uint64) (names []string, next uint64, err error)
}

// Limits of a Space.
const (
	MaxName = 4<<10 - len("key:15:") // bytes of a key's name
	MaxKeys = 50_000                 // that one batch uses; one step stores all of their changes
)

// Errors of a Space.
var (
	ErrOtherSlot   = errors.New("the key is in another slot")
	ErrOneKey      = errors.New("the store commits one key at a time")
	ErrSharded     = errors.New("the database is sharded")
	ErrTooManyKeys = errors.New("too many keys")
)

// Effect is the outcome of a Batch.
type Effect struct {
	Replies []byte
	Changes []KeyChange // at most one for each key

	// With one of the following, there are no replies and no changes.
	Yield     bool   // see Batch.Brief
	Elsewhere bool   // The batch is one script, and the first key that it uses is in another slot.
	TooLarge  string // why the changes or the replies are
}

// KeyChange is all that a batch changes of one key.
type KeyChange struct {
	Name string
	Change
}

// BatchRunner runs a batch. Unless that is Brief, it may take seconds.
type BatchRunner func(context.Context, Batch) Effect
