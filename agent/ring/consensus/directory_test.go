package consensus

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

var errDialled = errors.New("dialled")

// dialRecorder is a stream layer that records the addresses to which it connects.
type dialRecorder struct {
	layer
	id   member.ID
	addr string
}

func (d *dialRecorder) DialServer(_ context.Context, id member.ID, addr string) (net.Conn, error) {
	d.id, d.addr = id, addr
	return nil, errDialled
}

func TestNode_identifiesServersBeyondTheirAddress(t *testing.T) {
	t.Parallel()
	stream := &dialRecorder{}
	here := map[member.ID]string{idOf(0): "a:1", idOf(1): "b:2"}
	n, err := Open(Config{ID: idOf(0), Stream: stream, Address: func(id member.ID) string { return here[id] }})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	names := directory{n}
	if addr, err := names.ServerAddr(raft.ServerID(idOf(0))); err != nil || addr != "a:1" {
		t.Errorf("itself: %s, %v", addr, err)
	}
	if addr, err := names.ServerAddr(raft.ServerID(idOf(2))); err == nil {
		t.Errorf("an unknown one before Raft runs: %s, want the address that Raft has", addr)
	}
	to, err := names.ServerAddr(raft.ServerID(idOf(1)))
	if err != nil {
		t.Fatal(err)
	}
	dial := streams{stream, n}
	if _, err := dial.Dial(to, time.Second); !errors.Is(err, errDialled) || stream.id != idOf(1) || stream.addr != "b:2" {
		t.Errorf("dialled %s at %s: %v", stream.id, stream.addr, err)
	}
	if _, err := dial.Dial(raft.ServerAddress(idOf(2))+"@", time.Second); err == nil || errors.Is(err, errDialled) {
		t.Errorf("one that is in no configuration: %v", err)
	}
}
