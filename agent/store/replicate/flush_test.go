package replicate

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// flushStage has one key, its owner and one of its replicas.
type flushStage struct {
	*trio
	id           session.ID
	slot         ring.Slot
	owner, other member.Number
}

func newFlushStage(t *testing.T) *flushStage {
	t.Helper()
	s := &flushStage{trio: newTrio(t, false), id: session.KeyID(0, []byte("k"))}
	s.slot, _ = s.id.Slot()
	s.owner = s.table.Slots[s.slot].Owner
	s.other = s.owner%3 + 1
	return s
}

func (s *flushStage) send(at member.Number, req *session.Request, commands ...string) {
	s.t.Helper()
	req.Kind = session.Run
	for _, text := range commands {
		req.Commands = append(req.Commands, bytes.Fields([]byte(text)))
	}
	s.wantOK(s.do(at, req))
}

func (s *flushStage) write(at member.Number, commands ...string) {
	s.t.Helper()
	s.send(at, &session.Request{ID: s.id}, commands...)
}

func (s *flushStage) flush(at member.Number) {
	s.t.Helper()
	id := session.FlushID(0, s.slot)
	s.send(at, &session.Request{ID: id, NewID: id}, "DEL k")
}

func (s *flushStage) want(status session.Status, when string) {
	s.t.Helper()
	for _, at := range []member.Number{s.owner, s.other} {
		if r := s.do(at, &session.Request{Kind: session.Get, ID: s.id}); r.Status != status {
			s.t.Errorf("%s: member %d has %+v", when, at, r)
		}
	}
}

// A flush that is handed off deletes the keys of its database, unless keys may have forgotten it.
func TestFlush_isHandedOff(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		age     time.Duration
		settled bool
		db      session.Pool
		want    session.Status
	}{
		"recent":              {want: session.NotFound},
		"of another database": {db: 1, want: session.OK},
		"settled":             {settled: true, want: session.OK},
		"too old":             {age: 3 * time.Hour, want: session.OK},
	} {
		s := newFlushStage(t)
		s.write(s.owner, "SET k 1")
		flush := &session.Record{Header: session.Header{ID: session.FlushID(test.db, s.slot), Ver: 1, Dead: true, Origin: session.Deletion}}
		flush.SetLabels(session.Labels{Rotated: flush.ID})
		flush.Deleted = uint64(s.now.Wall-test.age.Milliseconds()) << 16
		if test.settled {
			s.nodes[s.owner].Store.Absence.OnGrant(&ring.Grant{Settled: flush.Deleted}, s.now.Mono)
			s.nodes[s.other].Store.Absence.OnGrant(&ring.Grant{Settled: flush.Deleted}, s.now.Mono)
		}
		s.step(s.other, func(n *Node, out *replica.Out) {
			n.begin(s.now, out)
			n.Store.AddHint(n.Store.Put(nil, s.slot, flush, session.Times{}, nil), s.now.Mono)
			n.end()
		})
		s.run(time.Second)
		s.want(test.want, name)
		s.change(s.slot, func(slot *ring.SlotState) { slot.Owner = s.other })
		s.run(3 * time.Second)
		s.want(test.want, name+", at the next owner")
		if len(s.ended) > 0 {
			t.Errorf("%s: the events %v", name, s.ended)
		}
	}
}

func TestFlush_sparesLaterWritesOfItsSide(t *testing.T) {
	t.Parallel()
	s := newFlushStage(t)
	s.detach(s.other, s.other)
	s.flush(s.other)
	s.detach(s.owner, s.owner)
	s.between(false, []member.Number{s.owner}, []member.Number{s.other})
	s.alive(s.owner, s.owner, s.other)
	s.alive(s.other, s.owner, s.other)
	s.run(5 * time.Second)
	s.write(s.other, "SET k 1")
	s.heal()
	s.run(5 * time.Second)
	s.want(session.OK, "after the partition")
}

func TestFlush_sparesALaterWriteFromASlowClock(t *testing.T) {
	t.Parallel()
	s := newFlushStage(t)
	s.change(s.slot, func(slot *ring.SlotState) { slot.InSync = s.holders(s.owner) })
	s.lead[s.other%3+1] = false
	s.run(time.Second)
	s.nodes[s.owner].Store.Clock.See(uint64(s.now.Wall+500) << 16)
	s.flush(s.owner)
	s.write(s.other, "DEL k", "HSET k a 1")
	s.want(session.OK, "after the write")
}

// An application may pass a visitor's text to DEL.
func TestFlush_isNoClientsDeletion(t *testing.T) {
	t.Parallel()
	s := newFlushStage(t)
	s.write(s.owner, "SET k 1")
	s.lead[s.other%3+1] = false
	s.run(time.Second)
	s.send(s.owner, &session.Request{ID: session.FlushID(0, s.slot)}, "DEL k")
	s.want(session.OK, "after DEL")
	s.flush(s.owner)
	s.want(session.NotFound, "after FLUSHDB")
}
