package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/ring"
)

const (
	snapshotEvery = 1024 // entries
	trailing      = 2048 // entries
	checkEvery    = time.Second
	closeWait     = 5 * time.Second
)

// Node is this agent's Raft server. Its methods may be called from any goroutine. Those
// that need Raft return ErrNotRunning before Run has started it and after its end.
type Node struct {
	cfg    Config
	log    hclog.Logger
	stores atomic.Pointer[stores] // nil while they cannot be opened
	fsm    *machine
	raft   watch.Value[*raft.Raft] // nil while Raft does not run
	ready  chan struct{}           // closed when raft is set for the first time
	faults chan error              // the first error of the disk or the state machine
	had    bool                    // there was state when it was opened

	recoveries chan recovery
	suspension watch.Value[suspension]
	hasLed     atomic.Bool // a Barrier has succeeded
	stopping   atomic.Bool // Raft takes no more calls
	mutedUntil atomic.Pointer[time.Time]
	calls      atomic.Int32 // that wait for Raft

	dials  dialContexts
	pool   *raft.NetworkTransport // nil with Config.Transport; only Run uses it
	quorum *quorum

	closing  sync.Once
	closeErr error
}

// Open opens the stores and checks what is in them. Nothing runs
// before Run.
func Open(cfg Config) (*Node, error) {
	cfg.Timings = cfg.Timings.withDefaults()
	if cfg.Log == nil {
		cfg.Log = hclog.NewNullLogger()
	}
	if (cfg.Stream == nil) == (cfg.Transport == nil) {
		return nil, errors.New("raft needs a stream layer or a transport")
	}
	n := &Node{
		cfg: cfg, log: cfg.Log.Named("raft"),
		ready: make(chan struct{}), faults: make(chan error, 1), recoveries: make(chan recovery),
		quorum: newQuorum(),
	}
	n.fsm = newMachine(n.fault)
	_, missing := os.Stat(cfg.Dir)
	s, err := openStores(cfg.Dir, newRaftLog(n.log), n.fault)
	if missing == nil && isUnwritable(err) { // a full disk must not keep a member from returning
		n.suspend(err, nil, n.Table())
		return n, nil
	}
	if err != nil {
		return nil, err
	}
	n.stores.Store(s)
	n.had, err = raft.HasExistingState(s.guard, s.guard, s.snapshots)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read raft state in %s: %w", cfg.Dir, err), s.close())
	}
	return n, nil
}

func (n *Node) fault(err error) {
	select {
	case n.faults <- err:
	default: // Run returns the first error
	}
}

// Close closes the stores of a Node whose Run has ended or was never called.
func (n *Node) Close() error {
	n.closing.Do(func() { n.closeErr = n.stores.Load().close() })
	return n.closeErr
}

// Run starts Raft, and blocks until ctx is done or Raft cannot go on: the log
// is corrupt, an entry could not be understood, or this server was removed from the
// configuration (ErrRemoved). While the disk rejects writes, Raft is suspended. Run closes the
// transport and the stores.
func (n *Node) Run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, n.Close()) }()
	trans := n.cfg.Transport
	if trans == nil {
		trans = n.network()
	}
	defer closeTransport(trans)
	checked := newCheckedTransport(trans, n)
	stop := make(chan struct{})
	var receiving sync.WaitGroup
	receiving.Go(func() { checked.run(stop) })
	defer receiving.Wait()
	defer close(stop)
	for {
		if n.Suspended() != nil && !n.reopen(ctx) {
			return nil
		}
		next, err := n.runOnce(ctx, checked)
		if n.Suspended() != nil {
			continue
		}
		if err != nil || next == nil {
			return err
		}
		n.stores.Load().guard.running.Store(false)
		next.done <- n.stores.Load().replace(next.Recovery, checked)
	}
}

// runOnce runs Raft until it has to end, or to begin again with another state.
func (n *Node) runOnce(ctx context.Context, trans raft.Transport) (next *recovery, err error) {
	before := n.Table()
	r, err := n.start(trans)
	defer func() {
		if isUnwritable(err) {
			n.suspend(err, r, before)
		}
	}()
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	if n.Suspended() != nil {
		n.log.Info("the disk accepts writes again: raft resumes")
		n.suspension.Set(suspension{})
	}
	n.stores.Load().guard.mayAbandon = n.leavesToOthers
	n.stores.Load().guard.running.Store(true)
	n.stopping.Store(false)
	n.raft.Set(r)
	select {
	case <-n.ready:
	default:
		close(n.ready)
	}
	next, err = n.watch(ctx, r)
	n.raft.Set(nil)
	if err != nil && r.State() == raft.Leader {
		n.handOver(ctx, r)
	}
	n.endCalls()
	done := make(chan error, 1)
	go func() { done <- r.Shutdown().Error() }()
	select {
	case down := <-done:
		if down != nil {
			err = errors.Join(err, fmt.Errorf("stop raft: %w", down))
		}
	case <-time.After(closeWait):
		err = errors.Join(err, errors.New("stop raft: it did not end in time"))
	}
	return next, err
}

// handOver transfers leadership because of a problem on this server. If that fails, the others start an
// election.
func (n *Node) handOver(ctx context.Context, r *raft.Raft) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if err := n.await(ctx, r.LeadershipTransfer); err != nil {
		n.log.Warn("could not hand over leadership", "error", err)
	}
}

func closeTransport(t raft.Transport) {
	if c, ok := t.(interface{ CloseStreams() }); ok {
		defer c.CloseStreams() // Close leaves idle connections open
	}
	if c, ok := t.(raft.WithClose); ok {
		_ = c.Close() // nothing remains to be sent
	}
}

// start creates the Raft server. The library panics on some damaged logs.
func (n *Node) start(trans raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v: %w", p, ErrDamaged)
			select {
			case err = <-n.faults: // it also panics if it cannot write the term
			default:
			}
		}
	}()
	c := n.raftConfig()
	s := n.stores.Load()
	return raft.NewRaft(c, n.fsm, s.guard, s.guard, s.snapshots, trans)
}

func (n *Node) raftConfig() *raft.Config {
	t := n.cfg.Timings
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.cfg.ID)
	c.HeartbeatTimeout, c.ElectionTimeout = t.Heartbeat, t.Election
	c.LeaderLeaseTimeout, c.CommitTimeout = t.Lease, t.Commit
	c.SnapshotInterval = t.SnapshotGap
	c.SnapshotThreshold, c.TrailingLogs = snapshotEvery, trailing
	if n.cfg.SnapshotEvery > 0 {
		c.SnapshotThreshold = n.cfg.SnapshotEvery
	}
	if n.cfg.Trailing > 0 {
		c.TrailingLogs = n.cfg.Trailing
	}
	c.Logger = newRaftLog(n.log)
	c.NoLegacyTelemetry = true
	return c
}

// network creates the transport over the stream layer.
func (n *Node) network() raft.Transport {
	cfg := &raft.NetworkTransportConfig{
		Stream:  streams{n.cfg.Stream, n},
		MaxPool: maxPool, MaxRPCsInFlight: 2,
		Timeout: n.cfg.Timings.Transport,
		Logger:  newRaftLog(n.log.Named("net")),

		ServerAddressProvider: directory{n},
	}
	n.pool = raft.NewNetworkTransportWithConfig(cfg)
	return n.pool
}

// watch returns when Raft has to end, or when it is to begin again.
func (n *Node) watch(ctx context.Context, r *raft.Raft) (*recovery, error) {
	check := time.NewTimer(beat.Next(checkEvery))
	defer check.Stop()
	synced := uint64(0) // the last entry when the log's end was synced
	for {
		select {
		case <-ctx.Done():
			return nil, nil
		case next := <-n.recoveries:
			return &next, nil
		case err := <-n.faults:
			return nil, fmt.Errorf("raft cannot go on: %w", err)
		case <-check.C:
			check.Reset(beat.Next(checkEvery))
			if last := r.LastIndex(); last != synced && n.stores.Load().log != nil {
				if err := n.stores.Load().guard.write(n.stores.Load().log.SyncEnd); err != nil {
					return nil, fmt.Errorf("sync the raft log: %w", failedWrite(err))
				}
				synced = last
			}
			if r.State() == raft.Shutdown {
				return nil, ErrRemoved
			}
			n.forgetServers(r.GetConfiguration().Configuration().Servers)
		}
	}
}

// Ready is closed when Run has started Raft.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// HasState reports whether this server has ever been part of a cluster: state
// was there when it was opened, or has come since.
func (n *Node) HasState() bool {
	if n.had || n.Suspended() != nil {
		return true
	}
	if r := n.raft.Get(); r != nil {
		return r.LastIndex() > 0 || r.CurrentTerm() > 0
	}
	return false
}

// Table returns the table as this server has applied it. It is never nil and
// never changes.
func (n *Node) Table() *ring.Table { return n.fsm.table.Get() }

// Watch returns the table and a channel that is closed when there is a newer
// one.
func (n *Node) Watch() (*ring.Table, <-chan struct{}) { return n.fsm.table.Watch() }
