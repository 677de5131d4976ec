package consensus

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

var (
	// ErrNotLeader means that another member leads, or none.
	ErrNotLeader = errors.New("not the leader")
	// ErrUnknownOutcome means that a change was added to the log, and may still be
	// committed.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrNotRunning means that Raft has not started yet, or has ended.
	ErrNotRunning = errors.New("raft is not running")
	// ErrRemoved means that this server is no longer part of the cluster's Raft
	// configuration. Its directory must not be used under the same id again.
	ErrRemoved = errors.New("removed from the raft configuration")
	// ErrDamaged means that the log on disk differs from what was written to it.
	ErrDamaged = entrylog.ErrDamaged
	// ErrHasState means that this server is already part of a cluster.
	ErrHasState = errors.New("raft state exists already")
)

// Timings are Raft's timeouts. Those that are zero take their default.
type Timings struct {
	Heartbeat   time.Duration // time without a leader until a follower starts an election
	Election    time.Duration
	Lease       time.Duration // time without a quorum until a leader steps down
	Commit      time.Duration // time until a follower learns that the last entry is committed
	Transport   time.Duration // for one RPC
	Enqueue     time.Duration // until a change is in the log
	SnapshotGap time.Duration // between checks whether a snapshot is due
}

// DefaultTimings are for servers in one network: a dead leader is replaced in
// about a second.
func DefaultTimings() Timings {
	return Timings{
		Heartbeat:   500 * time.Millisecond,
		Election:    500 * time.Millisecond,
		Lease:       500 * time.Millisecond,
		Commit:      5 * time.Second, // the leader sends members new tables itself
		Transport:   2 * time.Second,
		Enqueue:     2 * time.Second,
		SnapshotGap: 30 * time.Second,
	}
}

func (t Timings) withDefaults() Timings {
	d := DefaultTimings()
	for _, p := range []struct{ v, d *time.Duration }{
		{&t.Heartbeat, &d.Heartbeat},
		{&t.Election, &d.Election},
		{&t.Lease, &d.Lease},
		{&t.Commit, &d.Commit},
		{&t.Transport, &d.Transport},
		{&t.Enqueue, &d.Enqueue},
		{&t.SnapshotGap, &d.SnapshotGap},
	} {
		if *p.v <= 0 {
			*p.v = *p.d
		}
	}
	return t
}

// ServerDialer connects to one server. If another one is at its address, that is an error.
type ServerDialer interface {
	DialServer(ctx context.Context, id member.ID, addr string) (net.Conn, error)
}

// Config is the configuration of a Node. Either Transport or Stream is set.
type Config struct {
	ID        member.ID
	Dir       string // "": in memory
	Timings   Timings
	Log       hclog.Logger
	Advertise string // the address of this server for the others

	// Stream carries Raft's connections; Run closes it. It should be a
	// ServerDialer too.
	Stream raft.StreamLayer
	// Transport replaces Stream in tests.
	Transport raft.Transport

	// Address returns the present address of a server, or "" if it is not known: then the
	// address in the Raft configuration is used. It is called from many goroutines and must
	// not block. Nil: always the configuration's.
	Address func(member.ID) string

	// CanWrite tests whether another server responds and writes to its disk promptly. Nil: a leader
	// whose disk hangs keeps leading.
	CanWrite func(member.ID) bool

	// SnapshotEvery is after how many entries a snapshot is taken, Trailing how
	// many entries are kept for followers that lag. 0: the default.
	SnapshotEvery, Trailing uint64
}

// Server is one server of the Raft configuration.
type Server struct {
	ID    member.ID
	Addr  string
	Voter bool
}
