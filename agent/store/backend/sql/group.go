package sql

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
)

const (
	// groupSize is the largest number of changes that are committed together.
	groupSize = 100

	// groupData is the largest data of a session that is saved together with others. More would
	// delay them.
	groupData = 16 << 10

	// groupDelay is how long changes wait for the commit before them. If it takes longer, maybe
	// since its connection is dead, theirs begins beside it.
	groupDelay = 100 * time.Millisecond

	// groupPause is the part of a commit's time that follows it, if several changes shared it. Clients
	// that have got their response send the next change, and the next group is larger: each change
	// then takes less of the processors of both machines.
	groupPause = 3

	// groupTimeout is how long a commit may take, with connecting.
	groupTimeout = 2 * time.Second
)

// errGroupFailed means that a change was not made together with others. Made alone, it succeeds or says
// why not.
var errGroupFailed = errors.New("the change was not made together with others")

// groups has the changes that wait to be committed together. Those that arrive during a commit wait
// for its end and share the next one: the server gets one message, and writes its log once for
// many sessions. A change that finds no commit running is made at once.
type groups struct {
	mu      sync.Mutex
	running bool // commitGroups takes what waits
	waiting []*groupedChange
}

type groupedChange struct {
	backend.Change
	statement string
	args      []any
	outcome   chan error
}

// saveGrouped makes a change, together with others that wait at the same time. It returns errGroupFailed
// if that was not possible, for example since the row is locked.
func (s *Store) saveGrouped(ctx context.Context, c backend.Change) error {
	change := &groupedChange{Change: c, outcome: make(chan error, 1)}
	change.statement, change.args = s.statementOf(c)
	if s.groups.add(change) {
		go s.commitGroups()
	}
	select {
	case err := <-change.outcome:
		return err
	case <-ctx.Done():
		if s.groups.remove(change) {
			return unavailable(ctx.Err())
		}
		return ctx.Err()
	}
}

// commitGroups commits all changes that wait, group by group.
func (s *Store) commitGroups() {
	for s.groups.next() {
		slow := time.AfterFunc(groupDelay, s.commitGroups)
		start := time.Now()
		size := s.commitGroup()
		if !slow.Stop() {
			return // the other one goes on
		}
		if size > 1 {
			time.Sleep(time.Since(start) / groupPause)
		}
	}
}

// commitGroup makes the changes that wait in one transaction, and returns how many these were.
func (s *Store) commitGroup() (size int) {
	ctx, cancel := context.WithTimeout(s.ctx, groupTimeout)
	defer cancel()
	var group []*groupedChange
	var rows []int64
	err := s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		if group == nil { // not before there is a connection: what is not taken is certainly not made
			group = s.groups.take()
		}
		var err error
		rows, err = s.saveAll(ctx, conn, group)
		return err
	})
	if group == nil {
		group = s.groups.take()
	}
	if s.reported(err).undone { // perhaps for the sake of one change
		err = errGroupFailed
	}
	for i, change := range group {
		if err == nil && rows[i] == 0 {
			change.outcome <- errGroupFailed
		} else {
			change.outcome <- err
		}
	}
	return len(group)
}

// add reports whether commitGroups has to be started.
func (g *groups) add(c *groupedChange) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = append(g.waiting, c)
	start := !g.running
	g.running = true
	return start
}

// remove reports false if the change may have been made, or may still be.
func (g *groups) remove(c *groupedChange) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(g.waiting, c)
	if i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
	}
	return i >= 0
}

// next reports whether there is anything to commit.
func (g *groups) next() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = len(g.waiting) > 0
	return g.running
}

// take returns the changes of the next group; it is never nil.
func (g *groups) take() []*groupedChange {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := min(len(g.waiting), groupSize)
	group := append([]*groupedChange{}, g.waiting[:n]...)
	g.waiting = slices.Delete(g.waiting, 0, n)
	return group
}
