package backend

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// Store keeps sessions. Its methods may be called from several goroutines at once. A context
// that ends makes a call return soon.
type Store interface {
	// ID is random and was stored when the directory or the table was created. Agents with
	// different ids have different sessions.
	ID() [16]byte

	// Load returns the latest version of a session, or nil if the store has none. A session whose
	// deadline is over is there until Sweep deletes it.
	Load(ctx context.Context, id session.ID) (*Session, error)

	// Save makes all changes or none. A file store makes them in their order, and may stop after
	// the first ones if the machine crashes or another member changes the next one at the same
	// moment. Save returns ErrConflict if the store has another version than the Base
	// of a change, and ErrUnavailable if certainly nothing has changed. After any other error
	// the changes may have been made, or may still be: do not modify them. A change that was made
	// is no error, even if its session is extended, changed or swept before Save returns.
	Save(ctx context.Context, changes ...Change) error

	// Extend sets later deadlines. It skips sessions that the store does not have, or has
	// with a later deadline already.
	Extend(ctx context.Context, deadlines []Deadline) error

	// List returns living sessions that match, ordered by id, without their data. It reads
	// little more than it returns, however many sessions the store has.
	List(ctx context.Context, f session.Filter) ([]Session, error)

	// Sweep deletes sessions whose deadline was before a time, and returns how many. One
	// member calls it at a time, but several may by mistake.
	Sweep(ctx context.Context, before time.Time) (int, error)

	Close() error
}

// Session is one version of a session, as a store keeps it. A new owner saves a session again
// before it keeps it in memory, with a higher generation and the same data: then a late change
// of the owner before it meets ErrConflict. Sessions that have ended are kept like the others,
// until Sweep deletes them.
type Session struct {
	ID        session.ID      // issued by package session
	Version   session.Version // later than that of Change.Base
	Dead      bool            // deleted: not in lists
	Group     string
	Principal string
	Size      int       // of the attributes, for lists
	Saved     time.Time // ages in Data count from then; stores keep milliseconds
	Deadline  time.Time // when the session ends or has ended; stores keep milliseconds
	Data      []byte    // at most a few KiB more than session.max_size
}

// Change replaces one version of a session by the next.
type Change struct {
	Base session.Version // that the store has; zero: it must not have the session
	// BaseDeadline is the deadline that the store must have, too; zero: any. So a change that
	// only raises the version does not undo an Extend.
	BaseDeadline time.Time
	Next         *Session
}

// Deadline is a later deadline of a session that was used.
type Deadline struct {
	ID session.ID
	At time.Time
}

// ErrConflict means that the store has another version of the session than the one that a
// change was computed from.
var ErrConflict = errors.New("the store has another version of this session")

// ErrUnavailable means that the store could not be reached, and that nothing has changed.
var ErrUnavailable = errors.New("the store of sessions cannot be reached")

// maxID is the length of the longest id that stores accept, escaped as in a URL: it becomes a part
// of a file's name.
const maxID = 160

// CheckID returns an error for the id of a key that is too long for stores.
func CheckID(id session.ID) error {
	if n := len(url.PathEscape(string(id))); n > maxID || n == 0 {
		return fmt.Errorf("the key takes %d bytes in the store of sessions, at most %d are possible; session.backend = \"ring\" accepts longer keys", n, maxID)
	}
	return nil
}
