package gossip

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// SetLocal sets a record of this agent; all members get it. Values of up to about
// 900 bytes are broadcast, longer ones are fetched. It never blocks. The value is
// copied.
func (g *Gossip) SetLocal(key string, value []byte) {
	if value == nil {
		value = []byte{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.entries.own.set(key, value)
}

// DeleteLocal deletes a record of this agent.
func (g *Gossip) DeleteLocal(key string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.entries.own.set(key, nil)
}

// Records returns a copy of a member's records, nil when nothing is known. The values
// must not be changed.
func (g *Gossip) Records(id member.ID) map[string][]byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.entries.records(id))
}

// flush queues what changed in this agent's entry.
func (g *Gossip) flush() {
	g.mu.Lock()
	msgs := g.entries.own.flush()
	g.mu.Unlock()
	for _, m := range msgs {
		g.queue.QueueBroadcast(broadcast(m))
	}
}

// receiveDelta applies a broadcast delta, and passes it on if it is new.
func (g *Gossip) receiveDelta(b []byte) {
	d, err := decodeDelta(b)
	if err != nil {
		g.log.Debug("ignored a malformed broadcast", "error", err)
		return
	}
	g.mu.Lock()
	isNew := g.entries.apply(d, 2*g.times.gossipInterval)
	g.mu.Unlock()
	if isNew {
		g.queue.QueueBroadcast(broadcast(b))
		watch.Notify(g.wakeEvents)
		watch.Notify(g.wakeFetch)
	}
}

func (t tombstone) encode(id member.ID) []byte {
	id16 := id.Bytes()
	b := append([]byte{msgTombstone}, id16[:]...)
	b = append(b, t.boot[:]...)
	b = binary.AppendUvarint(b, t.seq)
	return append(b, codec.Flags(t.left, t.prune, t.bySelf))
}

func (r reader) tombstone() (member.ID, tombstone) {
	if r.Byte() != msgTombstone {
		r.Fail(errMalformed)
	}
	id := member.IDFromBytes(r.Array16())
	t := tombstone{boot: r.Array16(), seq: r.Uvarint()}
	flags := r.Byte()
	t.left, t.prune, t.bySelf = flags&1 != 0, flags&2 != 0, flags&4 != 0
	return id, t
}

// receiveTombstone applies a broadcast tombstone, and passes it on if it is new.
func (g *Gossip) receiveTombstone(b []byte) {
	r := newReader(b)
	id, t := r.tombstone()
	if r.Err() != nil {
		g.log.Debug("ignored a malformed broadcast", "error", errMalformed)
		return
	}
	g.mu.Lock()
	isNew := id != g.meta.ID && g.members.addTombstone(id, t, time.Now())
	g.mu.Unlock()
	if isNew {
		g.queue.QueueBroadcast(broadcast(b))
		watch.Notify(g.wakeEvents)
	}
}

const (
	stateFormat = 1
	maxOnJoin   = 256 << 10 // bytes of entries that are sent with a join
)

// encodeState returns what two agents exchange now and then: the versions of all
// entries, tombstones, and members that are not present. One that joins also gets the
// entries themselves while they are small.
func (g *Gossip) encodeState(join bool) []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	own := &g.entries.own
	versions := [][]byte{delta{id: own.id, boot: own.boot, to: own.version, versionOnly: true}.encode()}
	for id, r := range g.entries.remote {
		if r.known {
			versions = append(versions, delta{id: id, boot: r.boot, to: r.version, versionOnly: true}.encode())
		}
	}
	var tombstones, absent, entries [][]byte
	for id, t := range g.members.tombstones {
		tombstones = append(tombstones, t.encode(id))
	}
	for _, m := range g.members.byName {
		if !m.IsPresent() {
			absent = append(absent, encodeAbsent(*m))
		}
	}
	if join {
		size := 0
		for _, id := range append([]member.ID{own.id}, slices.Collect(maps.Keys(g.entries.remote))...) {
			if e, ok := g.entries.encode(id); ok && size+len(e) <= maxOnJoin {
				size += len(e)
				entries = append(entries, e)
			}
		}
	}
	b := []byte{stateFormat}
	for _, list := range [][][]byte{versions, tombstones, absent, entries} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, item := range list {
			b = codec.AppendBytes(b, item)
		}
	}
	return b
}

func encodeAbsent(m Member) []byte {
	meta, err := m.MarshalBinary()
	if err != nil {
		panic(err) // it was decoded from one
	}
	b := codec.AppendBytes(nil, m.Name)
	b = appendAddrPort(b, m.Gossip())
	b = append(b, byte(m.Status))
	return codec.AppendBytes(b, meta)
}

type absentMember struct {
	name   string
	addr   netip.AddrPort
	status member.Status
	meta   member.Meta
}

func (r reader) absentMember() absentMember {
	a := absentMember{name: r.text(), addr: r.addrPort(), status: member.Status(r.Byte())}
	if a.meta.UnmarshalBinary(r.bytes()) != nil || checkName(a.name) != nil || a.status != member.Failed && a.status != member.Left {
		r.Fail(errMalformed)
	}
	return a
}

// state is what another agent's encodeState returned.
type state struct {
	versions   []delta
	tombstones map[member.ID]tombstone
	absent     []absentMember
	entries    []wholeEntry
}

func decodeState(b []byte) (state, error) {
	r := newReader(b)
	s := state{tombstones: map[member.ID]tombstone{}}
	if r.Byte() != stateFormat {
		return s, errMalformed
	}
	for range r.Count(1) {
		d, err := decodeDelta(r.bytes())
		if err != nil || !d.versionOnly {
			return s, errMalformed
		}
		s.versions = append(s.versions, d)
	}
	for range r.Count(1) {
		item := newReader(r.bytes())
		id, t := item.tombstone()
		if item.Err() != nil {
			return s, errMalformed
		}
		s.tombstones[id] = t
	}
	for range r.Count(1) {
		item := newReader(r.bytes())
		a := item.absentMember()
		if item.Err() != nil {
			return s, errMalformed
		}
		s.absent = append(s.absent, a)
	}
	for range r.Count(1) {
		e, err := decodeEntry(r.bytes())
		if err != nil {
			return s, err
		}
		s.entries = append(s.entries, e)
	}
	return s, r.err()
}

func (g *Gossip) mergeState(b []byte) {
	s, err := decodeState(b)
	if err != nil {
		g.log.Debug("ignored malformed state of another agent", "error", err)
		return
	}
	now := time.Now()
	g.mu.Lock()
	for id, t := range s.tombstones {
		if id != g.meta.ID {
			g.members.addTombstone(id, t, now)
		}
	}
	for _, a := range s.absent {
		if a.name != g.opts.Name && a.meta.ID != g.meta.ID && !isOtherCluster(a.meta.Cluster, g.clusterLocked()) {
			g.members.addAbsent(a.name, a.addr, a.meta, a.status, now)
		}
	}
	for _, e := range s.entries {
		g.entries.load(e)
	}
	for _, d := range s.versions {
		g.entries.apply(d, 0)
	}
	g.mu.Unlock()
	g.wakeAll()
}
