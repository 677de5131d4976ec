package consensus

import (
	"bytes"
	"errors"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/ring"
)

// Whatever one server sends, the others continue, and return after a restart.
func TestNode_impossibleMessages(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		for i, addr := range []string{"a", "b", "c"} {
			f.start(i, addr, dirs[i])
		}
		f.bootstrap(3)
		f.await(f.change(2).Epoch)
		l := f.leader()
		to := f.nodes[0]
		if to == l {
			to = f.nodes[1]
		}
		_, stranger := raft.NewInmemTransportWithTimeout("x", time.Second)
		stranger.Connect(to.trans.LocalAddr(), to.trans)
		r := to.raft.Get()
		term, last := r.CurrentTerm(), r.LastIndex()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("x"), Addr: []byte("x")}
		send := func(what string, m any) {
			t.Helper()
			var err error
			switch m := m.(type) {
			case *raft.AppendEntriesRequest:
				m.RPCHeader = header
				err = stranger.AppendEntries("", to.trans.LocalAddr(), m, new(raft.AppendEntriesResponse))
			case *raft.RequestVoteRequest:
				m.RPCHeader = header
				err = stranger.RequestVote("", to.trans.LocalAddr(), m, new(raft.RequestVoteResponse))
			}
			if !errors.Is(err, ErrImpossible) {
				t.Errorf("%s: %v", what, err)
			}
		}
		entries := func(list ...*raft.Log) *raft.AppendEntriesRequest {
			return &raft.AppendEntriesRequest{Term: term + 1, PrevLogEntry: last, PrevLogTerm: term, Entries: list, LeaderCommitIndex: last + 1}
		}
		entry := func(kind raft.LogType, data string) *raft.Log {
			return &raft.Log{Index: last + 1, Term: term + 1, Type: kind, Data: []byte(data)}
		}
		send("a term", &raft.RequestVoteRequest{Term: math.MaxUint64})
		send("a heartbeat's term", &raft.AppendEntriesRequest{Term: math.MaxUint64})
		send("no command", entries(entry(raft.LogCommand, "")))
		send("an unknown command", entries(entry(raft.LogCommand, "\xff")))
		send("half a command", entries(entry(raft.LogCommand, "\x01\x01")))
		send("no configuration", entries(entry(raft.LogConfiguration, "x")))
		send("an empty configuration", entries(entry(raft.LogConfiguration, string(raft.EncodeConfiguration(raft.Configuration{})))))
		send("an unknown type", entries(entry(99, "")))
		send("a gap", entries(&raft.Log{Index: last + 7, Term: term + 1, Type: raft.LogNoop}))
		send("another past", &raft.AppendEntriesRequest{Term: term + 1, Entries: []*raft.Log{{Index: 1, Term: term + 1, Type: raft.LogNoop}}})
		snapshot := &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: 1, Term: term, LastLogIndex: last + 1, LastLogTerm: term, Size: 3,
			Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "x", Address: "x"}}}),
		}
		err := stranger.InstallSnapshot("", to.trans.LocalAddr(), snapshot, new(raft.InstallSnapshotResponse), bytes.NewReader([]byte("abc")))
		if !errors.Is(err, ErrImpossible) {
			t.Errorf("a snapshot: %v", err)
		}
		f.await(f.change(3).Epoch)
		f.stopAll()
		for i, addr := range []string{"a", "b", "c"} {
			f.start(i, addr, dirs[i])
		}
		f.await(f.change(4).Epoch)
		f.stopAll()
	})
}

// No entry that passes the check stops a server.
func FuzzReadable(f *testing.F) {
	f.Add(uint8(raft.LogCommand), ring.AppendChange([]byte{cmdChange}, &ring.Change{NextNum: 2}))
	f.Add(uint8(raft.LogConfiguration), raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "b"}}}))
	f.Add(uint8(raft.LogAddPeerDeprecated), []byte("x"))
	f.Fuzz(func(t *testing.T, kind uint8, data []byte) {
		l := &raft.Log{Index: 1, Term: 1, Type: raft.LogType(kind), Data: data}
		if readable(l) != nil {
			return
		}
		switch l.Type {
		case raft.LogCommand:
			m := newMachine(func(err error) { t.Error(err) })
			m.Apply(l)
		case raft.LogConfiguration:
			raft.DecodeConfiguration(data)
		}
	})
}

// endedPool is a transport whose kept connections have all ended, as when the other server was restarted.
type endedPool struct {
	raft.Transport
	ended int
}

func (p *endedPool) send() error {
	if p.ended--; p.ended >= 0 {
		return io.EOF
	}
	return nil
}

func (p *endedPool) RequestVote(raft.ServerID, raft.ServerAddress, *raft.RequestVoteRequest, *raft.RequestVoteResponse) error {
	return p.send()
}

func (p *endedPool) RequestPreVote(raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error {
	return p.send()
}

func TestCheckedTransport_endedConnectionsCostNoElection(t *testing.T) {
	t.Parallel()
	pool := &endedPool{ended: maxPool}
	trans := &checkedTransport{Transport: pool, node: &Node{}}
	if err := trans.RequestPreVote("", "", nil, new(raft.RequestPreVoteResponse)); err != nil {
		t.Error("pre-vote:", err)
	}
	pool.ended = maxPool
	if err := trans.RequestVote("", "", nil, new(raft.RequestVoteResponse)); err != nil {
		t.Error("vote:", err)
	}
}
