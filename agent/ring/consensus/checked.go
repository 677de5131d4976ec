package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// maxJump is the maximum difference between a term or an index in a message and this
// server's own. No server ever misses so many, and there are enough numbers for many such
// jumps.
const maxJump = 1 << 32

// ErrImpossible means that a message of another server cannot be right.
var ErrImpossible = errors.New("invalid raft message")

// checkedTransport stands between Raft and the network. Raft trusts what it
// receives, writes it to disk and panics or stops at what it cannot read, again at every
// start: here such a message is refused before Raft gets it. An entry
// that only a newer version can read is refused too, and this server stays
// behind until it is upgraded.
type checkedTransport struct {
	raft.Transport
	node *Node
	log  hclog.Logger
	rpcs chan raft.RPC
}

var _ raft.WithPreVote = (*checkedTransport)(nil)

func newCheckedTransport(t raft.Transport, n *Node) *checkedTransport {
	return &checkedTransport{t, n, newRaftLog(n.log), make(chan raft.RPC)}
}

// run passes valid messages on to Raft, until stop is closed.
func (t *checkedTransport) run(stop <-chan struct{}) {
	select {
	case <-t.node.ready:
	case <-stop:
		return
	}
	for {
		select {
		case <-stop:
			return
		case rpc := <-t.Transport.Consumer():
			if err := t.check(&rpc); err != nil {
				t.refuse(rpc, err)
				continue
			}
			select {
			case t.rpcs <- rpc:
			case <-stop:
				return
			}
		}
	}
}

func (t *checkedTransport) refuse(rpc raft.RPC, err error) {
	if errors.Is(err, ErrImpossible) {
		t.log.Error("refused a message", "error", err)
	}
	rpc.Respond(nil, err)
}

// Consumer implements raft.Transport.
func (t *checkedTransport) Consumer() <-chan raft.RPC { return t.rpcs }

// SetHeartbeatHandler implements raft.Transport.
func (t *checkedTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := t.check(&rpc); err != nil {
			t.refuse(rpc, err)
			return
		}
		handle(rpc)
	})
}

func (t *checkedTransport) check(rpc *raft.RPC) error {
	r := t.node.raft.Get()
	if r == nil {
		return ErrNotRunning
	}
	switch m := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if err := checkTerm(r, m.Term); err != nil {
			return err
		}
		return t.checkEntries(r, m)
	case *raft.RequestVoteRequest:
		return checkTerm(r, m.Term)
	case *raft.RequestPreVoteRequest:
		return checkTerm(r, m.Term)
	case *raft.InstallSnapshotRequest:
		if err := checkTerm(r, m.Term); err != nil {
			return err
		}
		data, err := checkSnapshot(m, r.LastIndex(), rpc.Reader)
		rpc.Reader = bytes.NewReader(data)
		return err
	}
	return nil
}

func checkTerm(r *raft.Raft, term uint64) error {
	if own := r.CurrentTerm(); term > own+maxJump {
		return fmt.Errorf("%w: term %d, this server's is %d", ErrImpossible, term, own)
	}
	return nil
}

func (t *checkedTransport) checkEntries(r *raft.Raft, m *raft.AppendEntriesRequest) error {
	stores := t.node.stores.Load()
	if stores == nil {
		return ErrNotRunning
	}
	applied, term := r.AppliedIndex(), m.PrevLogTerm
	for i, l := range m.Entries {
		if l == nil || l.Index != m.PrevLogEntry+1+uint64(i) || l.Term < term || l.Term > m.Term {
			return fmt.Errorf("%w: entry %d after %d is out of order", ErrImpossible, i+1, m.PrevLogEntry)
		}
		term = l.Term
		if err := readable(l); err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrImpossible, l.Index, err)
		}
		var own raft.Log
		if l.Index <= applied && stores.guard.LogStore.GetLog(l.Index, &own) == nil && own.Term != l.Term {
			return fmt.Errorf("%w: another entry %d is applied already", ErrImpossible, l.Index)
		}
	}
	return nil
}

// readable returns an error for an entry at which a server would stop.
func readable(l *raft.Log) error {
	switch l.Type {
	case raft.LogNoop, raft.LogBarrier:
		return nil
	case raft.LogCommand:
		_, err := decodeCommand(l.Data)
		return err
	case raft.LogConfiguration:
		return checkConfiguration(l.Data)
	}
	return fmt.Errorf("type %d", l.Type)
}

// checkConfiguration returns an error for a configuration that has no voter, or
// that cannot be read, at which the library panics.
func checkConfiguration(b []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	voters := 0
	seen := map[raft.ServerID]bool{}
	for _, s := range raft.DecodeConfiguration(b).Servers {
		if s.ID == "" || s.Address == "" || seen[s.ID] {
			return fmt.Errorf("configuration with server %q at %q", s.ID, s.Address)
		}
		seen[s.ID] = true
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	if voters == 0 {
		return errors.New("configuration without a voter")
	}
	return nil
}

// checkSnapshot reads a snapshot whole: one that cannot be restored must not
// reach the disk, from which it would be restored at the next start.
func checkSnapshot(m *raft.InstallSnapshotRequest, last uint64, r io.Reader) ([]byte, error) {
	if m.Size < 0 || m.Size > maxSnapshot || m.LastLogIndex > last+maxJump || m.LastLogTerm > m.Term ||
		m.ConfigurationIndex > m.LastLogIndex || m.SnapshotVersion < 1 {
		return nil, fmt.Errorf("%w: snapshot of %d bytes at entry %d", ErrImpossible, m.Size, m.LastLogIndex)
	}
	if err := checkConfiguration(m.Configuration); err != nil {
		return nil, fmt.Errorf("%w: snapshot: %w", ErrImpossible, err)
	}
	b, err := io.ReadAll(io.LimitReader(r, m.Size))
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	t, err := decodeSnapshot(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrImpossible, err)
	}
	if uint64(t.Epoch) > m.LastLogIndex {
		return nil, fmt.Errorf("%w: snapshot at entry %d has a table of epoch %d", ErrImpossible, m.LastLogIndex, t.Epoch)
	}
	return b, nil
}

// checkTerm checks the term of a response, which Raft adopts.
func (t *checkedTransport) checkTerm(term uint64, err error) error {
	if r := t.node.raft.Get(); err == nil && r != nil {
		return checkTerm(r, term)
	}
	return err
}

// overLiveConnection calls send, unless this server is muted. It calls it again at once if it took a connection that
// has ended since its last use. Raft would wait for Timings.Commit, or for the next election.
func (t *checkedTransport) overLiveConnection(send func() error) error {
	if t.node.isMuted() {
		return errMuted
	}
	err := send()
	for tries := 0; isDisconnect(err) && tries < maxPool; tries++ {
		err = send()
	}
	return err
}

// AppendEntries implements raft.Transport.
func (t *checkedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, m *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	asked := time.Now()
	err := t.overLiveConnection(func() error { return t.Transport.AppendEntries(id, to, m, response) })
	err = t.checkTerm(response.Term, err)
	if err == nil && response.Success {
		t.node.quorum.confirm(id, asked)
	}
	return err
}

// AppendEntriesPipeline implements raft.Transport. Changes of the table are few.
func (t *checkedTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestVote implements raft.Transport.
func (t *checkedTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, m *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	err := t.overLiveConnection(func() error { return t.Transport.RequestVote(id, to, m, response) })
	return t.checkTerm(response.Term, err)
}

// RequestPreVote implements raft.WithPreVote.
func (t *checkedTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, m *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	err := t.overLiveConnection(func() error { return t.Transport.(raft.WithPreVote).RequestPreVote(id, to, m, response) })
	return t.checkTerm(response.Term, err)
}

// InstallSnapshot implements raft.Transport.
func (t *checkedTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, m *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.Transport.InstallSnapshot(id, to, m, response, data)
	return t.checkTerm(response.Term, err)
}
