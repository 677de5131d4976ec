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
	// Missing counts the keys that were copied or kept, and that the target may have lost.
	Missing int
	// Incomplete counts the hashes that were copied without the deadlines of their fields.
	Incomplete int
	// Evicted says that the target has evicted keys.
	Evicted bool
	// Differences names the first keys that are missing or have changed at the target.
	Differences []string
	// Unasked names the replicas that could not say whether they were promoted, and why.
	Unasked []string
}

// comparer is the state of one Compare.
type comparer struct {
	*Copy
	present, absent map[int]int // copied and kept keys at the target, by database
	named           []difference
}

// difference is a key that Comparison.Differences will name.
type difference struct {
	db        int
	name      string
	isMissing bool // otherwise it has changed
}

// Compare reads all keys at both ends, after Run and Follow. It copies those that are new at the source,
// and tries again those that were left out. Afterwards the Report describes the present state.
func (c *Copy) Compare(ctx context.Context) error {
	c.Seen.Store(0)
	c.LeftOut, c.Reasons, c.leftOut = 0, nil, map[keyID]bool{}
	maps.DeleteFunc(c.databases, func(_ int, usable bool) bool { return !usable })
	x := &comparer{Copy: c, present: map[int]int{}, absent: map[int]int{}}
	deletions := map[int]string{} // why a database lacks keys, if they were deleted by name
	defer func() { c.Differences = x.describe(deletions) }()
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
	if err := c.checkReplicas(ctx); err != nil {
		return err
	}
	now, err := c.To.losses(ctx)
	if err != nil {
		return err
	}
	c.Evicted = now.evictions != c.lossesBefore.evictions
	for db, absent := range x.absent {
		if x.wereDeleted(db, now) {
			c.Changed += absent
			deletions[db] = "because a client deleted it there, as in a logout"
			if now.drops == "" { // wereDeleted could only guess
				deletions[db] = "probably " + deletions[db]
			}
		} else {
			c.Missing += absent
		}
	}
	return nil
}

// fewLogouts is how many keys may be deleted in a database that has hardly any.
const fewLogouts = 2

// wereDeleted reports whether the keys that a database of the target lacks were deleted by name, as in a logout.
func (x *comparer) wereDeleted(db int, now losses) bool {
	if now != x.lossesBefore {
		return false
	}
	// For a server that hides its flushes, a guess remains: users of the target of Follow log out, but not most of them.
	return now.drops != "" || x.Follows && x.absent[db] <= max(x.present[db], fewLogouts)
}

// losses changes whenever a server may have dropped keys that nobody has deleted by name.
type losses struct {
	drops     string // Redis's flushes, or those and the evictions of an agent's cluster; "": it does not say
	evictions string // of the process
}

func (s *Server) losses(ctx context.Context) (losses, error) {
	stats, err := s.Info(ctx, "stats")
	if err != nil {
		return losses{}, err
	}
	l := losses{evictions: stats["evicted_keys"]}
	if !s.process.IsAgent {
		l.drops, err = s.flushes(ctx)
		return l, err
	}
	cluster, err := s.Info(ctx, "drops")
	l.drops = cluster["rondel_drops"]
	return l, err
}

// compare compares keys of the source with their copies.
func (x *comparer) compare(ctx context.Context, db int, entries []entry) error {
	var originals, copies []entry
	var unequal []string // may have another value at the target, but have to exist there
	for _, e := range entries {
		was, known := x.copied[idOf(db, e.name)]
		switch {
		case !known: // left out or gone
		case e.kind == nil && !was.isAlive(time.Now()):
			x.Expired++
		case e.kind == nil:
			x.Changed++
		case was.kept || !was.resembles(stateOf(&e)):
			unequal = append(unequal, e.name)
		default:
			originals, copies = append(originals, e), append(copies, entry{name: e.name, kind: e.kind, size: e.bytes()})
		}
	}
	found, err := x.To.has(ctx, db, unequal)
	if err != nil {
		return err
	}
	for i, name := range unequal {
		if !found[i] {
			x.lacks(db, name)
		} else if x.present[db]++; !x.copied[idOf(db, name)].kept {
			x.Changed++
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
			x.differs(difference{db: db, name: e.name})
		default:
			x.lacks(db, e.name)
		}
	}
	names, err := x.From.withFieldDeadlines(ctx, db, originals)
	for _, name := range names {
		x.Incomplete++
		x.explain(db, name, "the deadlines of its fields")
	}
	return err
}

// lacks counts a key that only the source has.
func (x *comparer) lacks(db int, name string) {
	if !x.copied[idOf(db, name)].isAlive(time.Now()) {
		x.Expired++
		return
	}
	x.absent[db]++
	x.differs(difference{db: db, name: name, isMissing: true})
}

func (x *comparer) differs(d difference) {
	if len(x.named) < maxNamed {
		x.named = append(x.named, d)
	}
}

// describe returns a line for each named key. deletions says, by database, why missing keys are no loss.
func (x *comparer) describe(deletions map[int]string) (lines []string) {
	for _, d := range x.named {
		how := "it has changed at " + x.To.Address
		if d.isMissing {
			how = "it is missing at " + x.To.Address
			if why := deletions[d.db]; why != "" {
				how += " " + why + ". This is not an error, and the key stays deleted"
			}
		}
		lines = append(lines, nameOf(d.db, d.name)+": "+how)
	}
	return lines
}

// resembles reports whether two states differ by no more than reading and writing them may cause. A
// deadline moves by the latency of that, and a server may cut one that is many years away.
func (c copied) resembles(other copied) bool {
	far := time.Now().AddDate(5, 0, 0).UnixMilli()
	shift := min(c.deadline, far) - min(other.deadline, far)
	return c.digest == other.digest && max(shift, -shift) < replyTimeout.Milliseconds()
}
