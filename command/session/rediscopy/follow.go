package rediscopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	changesEvery = 10 * time.Millisecond
	scansEvery   = time.Second
	// slack covers the time between a server's reply with a key's TTL and its arrival.
	slack = time.Second
)

// follower is what a Copy needs to follow its source.
type follower struct {
	copied  map[keyID]copied // nil: it does not follow
	tracker redis.Conn       // gets the names of changed keys; nil: it has failed, or the source cannot send them
	missed  bool             // changes that only a scan finds
	runID   string           // of the source

	// Untracked says why the source does not report changes, so that all keys are compared again and again.
	Untracked error
}

// copied is the state of a key at the source, when it was last copied.
type copied struct {
	digest   uint64
	deadline int64 // in Unix milliseconds; 0: none
}

func stateOf(e *entry) copied {
	if e.deadline.IsZero() {
		return copied{digest: e.digest()}
	}
	return copied{e.digest(), e.deadline.UnixMilli()}
}

func (f *follower) remember(id keyID, e *entry) {
	if e.kind == nil {
		delete(f.copied, id)
	} else if f.copied != nil {
		f.copied[id] = stateOf(e)
	}
}

// actionFor decides what a key's state at the source means for the target. Applications may use the
// target already, so only what has changed at the source is copied. A key that they have deleted stays
// deleted, and one that they have renewed outlives its expiry at the source.
func (c *Copy) actionFor(id keyID, e *entry, now time.Time) action {
	was, known := c.copied[id]
	alive := known && (was.deadline == 0 || was.deadline > now.Add(slack).UnixMilli())
	switch {
	case e.kind == nil && alive:
		return remove
	case e.kind == nil:
		return leave
	case !known && !c.Replace:
		return create
	case !known:
		return replace
	}
	is := stateOf(e)
	switch shift := is.deadline - was.deadline; {
	case is.digest == was.digest && max(shift, -shift) < slack.Milliseconds():
		return keep
	case !alive:
		return replace
	case is.digest == was.digest:
		return renew
	}
	return update
}

// watch asks the source for the names of all keys that change from now on. That needs Redis 6, and no
// change of its configuration.
func (c *Copy) watch(ctx context.Context) error {
	server, err := c.From.Info(ctx, "server")
	if err != nil {
		return err
	}
	// It may be empty, or have an old snapshot. The keys of an agent outlive its restart.
	if c.runID != "" && server["run_id"] != c.runID && server["server_name"] != "rondel" {
		return fmt.Errorf("%s has restarted, and may have lost changes: check its keys, and add -prune to copy its deletions too", c.From.Address)
	}
	if c.runID = server["run_id"]; c.Untracked != nil || c.tracker != nil {
		return nil
	}
	if server["server_name"] == "rondel" { // it would warn its operators of the command
		c.Untracked = errors.New("it is an agent")
		return nil
	}
	conn, err := c.From.dial(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", c.From.Address, err)
	}
	id, err := redis.Int64(conn.Do("CLIENT", "ID"))
	if err == nil {
		_, err = conn.Do("CLIENT", "TRACKING", "ON", "REDIRECT", id, "BCAST")
	}
	if err == nil {
		_, err = conn.Do("SUBSCRIBE", "__redis__:invalidate")
	}
	if err == nil {
		c.tracker = conn
		return nil
	}
	if Code(err) != "" {
		c.Untracked = err
	}
	_ = conn.Close() // the next scan makes up for it
	return nil
}

// changedKeys returns the keys that have changed since the last call, in any database.
func (f *follower) changedKeys() []string {
	names := map[string]bool{}
	err := errors.Join(f.tracker.Send("PING"), f.tracker.Flush()) // its reply follows the messages of all earlier writes
	for err == nil {
		var message []any
		if message, err = redis.Values(f.tracker.Receive()); err != nil || len(message) != 3 {
			break
		}
		changed, failed := redis.Strings(message[2], nil)
		f.missed = f.missed || failed != nil // a flush names no keys
		for _, name := range changed {
			names[name] = true
		}
	}
	if err != nil {
		f.Close()
	}
	return slices.Collect(maps.Keys(names))
}

// Close ends the connection on which changes are reported.
func (f *follower) Close() {
	if f.tracker != nil {
		_ = f.tracker.Close() // it was only read
		f.tracker = nil
	}
}

// copyChanges copies the keys that the source has reported, and returns whether there were any.
func (c *Copy) copyChanges(ctx context.Context) (found bool, _ error) {
	if c.tracker == nil {
		return false, nil
	}
	names := c.changedKeys()
	if len(names) == 0 {
		return false, nil
	}
	databases, err := c.findDatabases(ctx)
	for i := 0; err == nil && i < len(databases); i++ {
		err = c.copyKeys(ctx, databases[i], names)
	}
	return true, err
}

// Follow copies changes and deletions after Run, until ctx ends. Then it copies all that happened before.
func (c *Copy) Follow(ctx context.Context) error {
	working := context.WithoutCancel(ctx)
	for {
		last := ctx.Err() != nil
		found, err := c.copyChanges(working)
		pause := changesEvery
		if err == nil && (c.tracker == nil || c.missed) {
			if err = c.compareAll(working); c.Untracked != nil {
				pause = scansEvery
			}
		}
		if err != nil || last {
			return err
		}
		if !found {
			select {
			case <-ctx.Done():
			case <-time.After(pause):
			}
		}
	}
}

// compareAll finds changes and deletions by a scan of both servers.
func (c *Copy) compareAll(ctx context.Context) error {
	c.missed = false
	if err := c.watch(ctx); err != nil {
		return err
	}
	if err := c.copyAll(ctx); err != nil {
		return err
	}
	databases, err := c.findDatabases(ctx)
	for i := 0; err == nil && i < len(databases); i++ {
		err = c.eachExtra(ctx, databases[i], func(names []string) error {
			return c.copyKeys(ctx, databases[i], slices.DeleteFunc(names, func(name string) bool {
				_, known := c.copied[idOf(databases[i], name)]
				return !known
			}))
		})
	}
	return err
}
