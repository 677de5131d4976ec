package rediscopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"
)

// Comparison says how the target differs from the source at the end.
type Comparison struct {
	// Changed and Expired count the keys that differ for that reason, which is no failure.
	Changed, Expired int
	// Missing counts the keys that were copied, and that the target has lost.
	Missing int
	// Incomplete counts the hashes that were copied without the deadlines of their fields.
	Incomplete int
	// Evicted says that the target has evicted keys.
	Evicted bool
	// Differences names the first keys that are missing or have changed at the target.
	Differences []string
}

// comparer is the state of one Compare.
type comparer struct {
	*Copy
	present, absent map[int]int // copied keys at the target, by database
}

// Compare reads all keys at both ends, after Run and Follow. It copies those that are new at the source,
// and tries again those that were kept or left out. Afterwards the Report describes the present state.
func (c *Copy) Compare(ctx context.Context) error {
	c.Seen.Store(0)
	c.Kept.Store(0)
	c.LeftOut, c.Reasons, c.leftOut = 0, nil, map[keyID]bool{}
	maps.DeleteFunc(c.databases, func(_ int, usable bool) bool { return !usable })
	x := comparer{Copy: c, present: map[int]int{}, absent: map[int]int{}}
	if err := c.copyAll(ctx, x.compare); err != nil {
		return err
	}
	deleted, expired, err := c.sweep(ctx)
	if err != nil {
		return err
	}
	c.Changed, c.Expired = c.Changed+deleted, c.Expired+expired
	if _, err := c.From.Identify(ctx); err != nil {
		return err
	}
	now, err := c.To.losses(ctx)
	if err != nil {
		return err
	}
	c.Evicted = now.evictions != c.lossesBefore.evictions
	for db, absent := range x.absent {
		// Applications may use the target of Follow, and log users out there. But they do not log out most
		// of them, which is how a flush shows at a server that does not count those.
		if c.Follows && now == c.lossesBefore && absent <= max(x.present[db], fewLogouts) {
			c.Changed += absent
		} else {
			c.Missing += absent
		}
	}
	return nil
}

// fewLogouts is how many keys may be deleted in a database that has hardly any.
const fewLogouts = 2

// losses changes whenever a server drops keys that nobody has deleted by name.
type losses struct{ flushes, evictions string }

func (s *Server) losses(ctx context.Context) (l losses, err error) {
	if l.flushes, err = s.flushes(ctx); err == nil {
		l.evictions, err = s.evictions(ctx)
	}
	return l, err
}

// compare compares keys of the source with their copies.
func (x comparer) compare(ctx context.Context, db int, entries []entry) error {
	var originals, copies []entry
	for _, e := range entries {
		was, known := x.copied[idOf(db, e.name)]
		switch {
		case !known: // kept, left out or gone
		case e.kind == nil && !was.isAlive(time.Now()):
			x.Expired++
		case e.kind == nil || !was.resembles(stateOf(&e)):
			x.Changed++
		default:
			originals, copies = append(originals, e), append(copies, entry{name: e.name, kind: e.kind, size: e.bytes()})
		}
	}
	if err := x.To.fill(ctx, db, copies); err != nil {
		return err
	}
	for _, e := range copies {
		was := x.copied[idOf(db, e.name)]
		switch {
		case e.problem != nil && !errors.Is(e.problem, errChanged):
			return fmt.Errorf("%s: the copies cannot be compared: %w", x.To.Address, e.problem)
		case e.kind != nil && was.resembles(stateOf(&e)):
			x.present[db]++
		case e.kind != nil || e.problem != nil:
			x.present[db]++
			x.Changed++
			x.differs(db, e.name, "it has changed at")
		case was.isAlive(time.Now()):
			x.absent[db]++
			x.differs(db, e.name, "it is missing at")
		default:
			x.Expired++
		}
	}
	names, err := x.From.withFieldDeadlines(ctx, db, originals)
	for _, name := range names {
		x.Incomplete++
		x.explain(db, name, "the deadlines of its fields")
	}
	return err
}

func (x comparer) differs(db int, name, how string) {
	if len(x.Differences) < maxNamed {
		x.Differences = append(x.Differences, fmt.Sprintf("%s: %s %s", nameOf(db, name), how, x.To.Address))
	}
}

// resembles reports whether two states differ by no more than reading and writing them may cause. A
// deadline moves by the latency of that, and a server may cut one that is many years away.
func (c copied) resembles(other copied) bool {
	far := time.Now().AddDate(5, 0, 0).UnixMilli()
	shift := min(c.deadline, far) - min(other.deadline, far)
	return c.digest == other.digest && max(shift, -shift) < replyTimeout.Milliseconds()
}
