package affinity

import (
	"context"
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// The errors of Sessions.Parse.
var (
	// ErrForeign means that the cluster did not issue the id. It counts as no id.
	ErrForeign = errors.New("this cluster did not issue the session id")
	// ErrUnknownKey means that the id may be genuine, but its key is not known here
	// (yet): the cookie must not be replaced.
	ErrUnknownKey = errors.New("the key of the session id is not known here")
)

// Sessions is what the proxy asks about session ids. All methods may be called
// from many goroutines at once; all but Exists and Ended answer from memory.
type Sessions interface {
	// Mint creates an id in a slot that m owns. If m owns none or is empty, any
	// member that is up will do. ok is false while there is no slot table.
	Mint(m member.ID) (id string, ok bool)
	// Parse verifies an id. Errors are ErrForeign or ErrUnknownKey.
	Parse(id string) (slot uint16, issued time.Time, err error)
	// Seal returns a text that ties a verified id to the place of its cookie, or "" if the id needs none.
	Seal(id, place string) string
	// NewRequestKey fills in a key by which the HTTP API recognizes a request of the proxy. It reports false
	// while there is no slot table.
	NewRequestKey(key *[32]byte) bool
	// Locate returns the owner of a slot, its successors, and for how long that
	// has been so. The owner is empty when it is not known. The successors must not
	// change later; the proxy only reads them.
	Locate(slot uint16) (owner member.ID, successors []member.ID, stable time.Duration)
	// Exists reports whether a session of this id exists. known is false when no
	// member could say before ctx ended.
	Exists(ctx context.Context, id string) (exists, known bool)
	// Ended reports whether a session of this id is known to have ended. It blocks
	// until ctx ends at most.
	Ended(ctx context.Context, id string) bool
	// Touch restarts the session's idle time. It must not block.
	Touch(id string)
}

// Bindings keeps what the applications' own session ids are bound to, for all
// agents. All methods may be called from many goroutines at once.
type Bindings interface {
	// Name returns the name of a value in a scope: a keyed hash, the same on all
	// agents, which reveals nothing about the value. It answers from memory; ok is
	// false while there is no key. Sessions.Touch takes such names, too.
	Name(scope string, value []byte) (name string, ok bool)
	// Find returns what is bound to a name, "" for nothing. known is false when no
	// member could say before ctx ended. It blocks until then at most.
	Find(ctx context.Context, name string) (binding string, known bool)
	// Bind starts to store a binding and returns at once. It calls done once, when
	// every replica has the binding or it could not be stored; done must not block.
	// With mustExist, it changes only a name that has a binding.
	Bind(name, binding string, mustExist bool, done func(stored bool))
}
